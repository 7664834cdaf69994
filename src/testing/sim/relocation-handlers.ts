import { urlHost } from '../../model/ip.ts';
import type { BuilderName } from '../../ports/command.ts';
import { args, type Handler, ok, seconds } from './handler.ts';

const LOG = 'member/wal/0.wal';

/** Simulates the commands that move machines to other addresses. */
export const relocationHandlers = {
  'probe-old-address': (m, c, world) => {
    const { pairs, boots, untilMs } = m.forwarding;
    const forwards = boots === m.boots && world.wallMs() < untilMs;
    if (forwards && pairs.some((pair) => pair.startsWith(`${args(c)[0]} `))) return ok('own\n');
    return ok(m.original === args(c)[0] ? 'answers\n' : '');
  },
  'stop-moved-pods': (m, c, world) => {
    const [directory, copy] = args(c);
    world.etcd.endFor(m, world.etcd.actor);
    world.kube.ends(m);
    const log = m.files.get(`${directory}/${LOG}`)?.content;
    // The copy has other content, because the simulation knows a member's live data by the content of its log.
    if (log !== undefined) m.putFile(`${directory}/${copy}/${LOG}`, `copy of ${log}`, '600', seconds(world));
    return ok();
  },
  'forward-peers': (m, c, world) => {
    const [, ...all] = args(c);
    const pairs = all.flatMap((old, n) => (n % 2 === 0 ? `${old} ${all[n + 1]}` : []));
    m.forwarding = { pairs, boots: m.boots, untilMs: world.wallMs() + 900_000 };
    return ok();
  },
  'forward-endpoint': (m, c, { kube }) => {
    const [host = '', port] = args(c);
    kube.networkPods.forward(m, `${urlHost(host)}:${port}`);
    return ok();
  },
  'restart-network-pods': (m, c, { kube }) => {
    if (args(c).includes('kube-proxy')) for (const store of kube.stores()) kube.networkPods.restartProxy(store, m);
    return ok();
  },
} satisfies Partial<Record<BuilderName, Handler>>;
