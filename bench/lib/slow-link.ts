import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { run } from '../../lab/command.ts';
import type { Site } from './site.ts';

/** The port at which each machine's sshd answers through the slow link. */
export const SLOW_PORT = 2222;
/** The same for each API server. */
export const SLOW_API_PORT = 6444;
const PORTS = [
  { slow: SLOW_PORT, port: 22 },
  { slow: SLOW_API_PORT, port: 6443 },
];

const TABLE = 'ip keelson_bench_link';
const BYTES_PER_MS = 100e6 / 8 / 1000;
const ONE_WAY_MS = 25;
/** A sender waits when the link has so much to send. Timers are too coarse to keep a shorter queue filled. */
const QUEUE_MS = 20;

/** Puts a link of 100 Mbit/s with round trips of 50 ms between this computer and the machines. A proxy does it, because not every kernel has netem. */
export async function slowLink({ lab, machines, knownHosts }: Site): Promise<AsyncDisposable> {
  const keys = machines.flatMap((one) => one.hostKeys().map((key) => `[${one.address}]:${SLOW_PORT} ${key}\n`));
  appendFileSync(knownHosts, keys.join(''));
  const [up, down] = [direction(), direction()];
  const targets = machines.flatMap(({ address }) => PORTS.map((ports) => ({ address, ...ports })));
  const proxies = targets.map(({ address, slow, port }) => {
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (client) => {
      const machine = connect({ host: address, port, allowHalfOpen: true, noDelay: true });
      up(client, machine);
      down(machine, client);
    });
    return { address, slow, server: server.listen(0, lab.gateway).unref() };
  });
  await Promise.all(proxies.map(({ server }) => once(server, 'listening')));
  const rules = proxies.map(
    ({ address, slow, server }) =>
      `ip daddr ${address} tcp dport ${slow} dnat to ${lab.gateway}:${(server.address() as AddressInfo).port}`,
  );
  const chain = `chain out {\ntype nat hook output priority -100;\n${rules.join('\n')}\n}`;
  await run(['nft', '-f', '-'], {
    stdin: `add table ${TABLE}\ndelete table ${TABLE}\ntable ${TABLE} {\n${chain}\n}\n`,
  });
  return {
    [Symbol.asyncDispose]: async () => {
      for (const { server } of proxies) server.close();
      await run(['nft', `delete table ${TABLE}`]);
    },
  };
}

/** Returns a function that passes a connection's bytes on. All its connections share one direction of the link. */
function direction(): (from: Socket, to: Socket) => void {
  let busyUntil = 0;
  return (from, to) => {
    let arrived: Promise<unknown> = Promise.resolve();
    const deliver = (bytes: number, act: () => void): void => {
      busyUntil = Math.max(busyUntil, performance.now()) + bytes / BYTES_PER_MS;
      arrived = Promise.all([arrived, sleep(busyUntil + ONE_WAY_MS - performance.now())]).then(act);
    };
    from.on('data', (chunk: Buffer) => {
      deliver(chunk.length, () => to.write(chunk));
      const excess = busyUntil - performance.now() - QUEUE_MS;
      if (excess <= 0) return;
      from.pause();
      setTimeout(() => from.resume(), excess);
    });
    from.on('end', () => deliver(0, () => to.end()));
    from.on('error', () => to.destroy());
  };
}
