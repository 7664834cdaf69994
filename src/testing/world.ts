import { hostId } from '../model/ids.ts';
import type { CommandResult } from '../ports/host.ts';
import type { StepContext } from '../ports/step-context.ts';

type PortName = 'host' | 'etcd' | 'kube' | 'pki' | 'vault' | 'clock' | 'random';

/** The parts of a `World` that a test provides: some methods of some ports, and any other fields. */
type WorldParts = { [Name in PortName]?: Partial<StepContext[Name]> } & Partial<Omit<StepContext, PortName>>;

/** Returns a `World` with these parts. Calling any other method of a port throws an error that names the method. */
export function worldWith({ host, etcd, kube, pki, vault, clock, random, ...more }: WorldParts = {}): StepContext {
  const { signal } = new AbortController();
  return {
    host: portWith('host', { id: hostId('cp-0'), ...host }),
    reader: (id) => portWith('host', { id, ...host }),
    etcd: portWith('etcd', etcd),
    kube: portWith('kube', kube),
    pki: portWith('pki', pki),
    vault: portWith('vault', vault),
    clock: portWith('clock', clock),
    random: portWith('random', random),
    runLocally: portWith<StepContext>('world').runLocally,
    takeTurn: async () => {},
    endTurn: () => {},
    signal,
    idle: signal,
    note: () => {},
    output: () => {},
    ...more,
  };
}

/** Returns a port with these methods. Any other method throws synchronously, because a rejected promise could be mistaken for a machine's failure. */
export function portWith<Port extends object>(name: string, calls: NoInfer<Partial<Port>> = {}): Port {
  return new Proxy(calls, {
    get: (own, call) => {
      // `await` reads `then`, and printing reads symbols. These properties must not be replaced by a function that throws.
      if (call in own || call === 'then' || typeof call === 'symbol') return Reflect.get(own, call);
      return () => {
        throw new Error(`this test did not expect a call of ${name}.${call}`);
      };
    },
  }) as Port;
}

/** Returns the result of a successful command. */
export function done(stdout = ''): CommandResult {
  return { exitCode: 0, stdout, stderr: '' };
}
