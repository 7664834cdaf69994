import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import type { Ports } from '../../engine/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { plannedView } from '../../plan/left-out-workers.ts';
import { runRead } from '../../ports/answer.ts';
import { probeOldAddress } from '../../ports/commands/relocation/relocation.ts';
import { movesIn, needsOldAddresses } from '../../state/network/relocation.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

const KUBELET_PORT = 10250;

/** Refuses to begin or resume a relocation while an old address answers. A copy of a machine has the host key and the machine id of the original, and would vote twice. */
export async function findAtOldAddresses(
  made: MadePlan,
  ports: Ports,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  if (stepsNeeding('oldAddresses', made).length === 0) return [];
  const view = plannedView(made.view, { kind: 'apply' });
  const { etcd, controlPlane } = view.desired.config.spec;
  const served = [etcd.ports.peer, controlPlane?.apiServerPort ?? API_SERVER_PORT, KUBELET_PORT];
  const probe = async (on: HostId, old: string, open: readonly number[]): Promise<string> => {
    const machine = ports.machines.get(on);
    return machine === undefined ? '' : (await runRead(machine.read, probeOldAddress(old, open), signal)).stdout;
  };
  const boots = [...view.facts.hosts.values()].flatMap(({ machine }) =>
    machine.is === 'known' ? machine.value.bootId : [],
  );
  const originals = ports.atOldLogins?.(signal);
  const found = movesIn(view).map(async ({ host, address, from: [old = ''], hasBegun }) => {
    // After an interruption, other machines may still forward the old address of a member or an API server, and answer there.
    const { hosts, controlPlanes, machines } = view.desired;
    const peers = hasBegun && (hosts.has(host) || controlPlanes.has(host)) ? machines : [];
    const [withKey = [], answer, ...others] = await Promise.all([
      originals,
      probe(host, old, served),
      ...peers.map((peer) => probe(peer.id, old, [])),
    ]);
    const isOwn = [answer, ...others].some((one) => one.includes('own'));
    const refused = (message: string, action: string) => [{ ...refusal('change.address', message, host), action }];
    if (isOwn) {
      if (!withKey.includes(host)) return [];
      // A copy may keep the old address on an isolated interface.
      const boot = (await ports.bootAtOldLogin?.(host, signal)) ?? null;
      if (boot === null)
        return refused(
          `keelson cannot log in at ${old}, the old address of ${host}, to rule out a copy`,
          `Remove ${old} from the machine, and run the same command again.`,
        );
      if (boots.includes(boot)) return [];
    }
    if (answer.includes('answers') || withKey.includes(host))
      return refused(
        `the old address of ${host}, ${old}, still answers: the machine at ${address} may be a copy`,
        `Switch the machine at ${old} off permanently, and run the same command again. A copy lacks all writes since it was made.`,
      );
    // The members would answer ARP requests for the address while they forward it.
    if (!answer.includes('taken') || !needsOldAddresses(view) || !hosts.has(host)) return [];
    return refused(
      `another machine in the same network has ${old}, the old address of ${host}, which etcd’s members need once more`,
      'Free that address until keelson apply has ended.',
    );
  });
  return (await Promise.all(found)).flat();
}
