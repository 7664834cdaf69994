import type { Ports } from '../../../src/engine/types.ts';
import { writeCommand } from '../../../src/ports/command.ts';
import type { Machine } from '../../../src/ports/machine.ts';
import { AWAITED } from '../../../src/state/nodes/awaited-pods.ts';
import { workersBehind } from '../../../src/state/software/workers-behind.ts';
import type { Step } from '../../../src/steps/lib/types.ts';
import type { Mutation } from './commands.ts';
import { eachMachine } from './mutations.ts';
import { policy } from './world.ts';

type Kube = Ports['kube'];

/** Variants of keelson that upgrade and reboot an empty cluster well, and harm one that is in use. */
export const useMutations = {
  'kubeadm writes the kubelet’s configuration without its patches': {
    ports: (ports) => ({ ...ports, machines: eachMachine(ports, withAllPhases) }),
  },
  'a node is done when it is Ready': { ports: (ports) => ({ ...ports, kube: awaitingNothing(ports.kube) }) },
  'joins and renewals wait until no worker is behind': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((step) => (/^worker-join$|-certificates?$/.test(step.kind) ? afterUpgrade(step) : step)),
    },
  },
  'a reboot has a drain of its own, which knows no webhooks': {
    ofReboots: (ports) => ({ ...ports, kube: withoutWebhooks(ports.kube) }),
  },
  'pods that cannot be listed count as absent': { ports: (ports) => ({ ...ports, kube: takingForEmpty(ports.kube) }) },
} satisfies Record<string, Mutation>;

/** Returns a machine on which `kubeadm upgrade` runs its phase `kubelet-config`, and gets no patches. */
function withAllPhases(machine: Machine): Machine {
  return {
    ...machine,
    bind: (binding) => {
      const host = machine.bind(binding);
      const run: typeof host.run = (command, signal) => {
        if (command.builder !== 'kubeadm-upgrade') return host.run(command, signal);
        const [program, ...rest] = command.argv;
        const flags = rest
          .filter((word) => !word.startsWith('--patches='))
          .map((word) => (word.startsWith('--skip-phases=') ? word.replace(',kubelet-config', '') : word));
        const { mayBeLong, timeoutMs } = command;
        return host.run(writeCommand('kubeadm-upgrade', [program, ...flags], { mayBeLong, timeoutMs }), signal);
      };
      return { ...host, run };
    },
  };
}

/** Returns an API on which no Node keeps the list of its workloads. */
function awaitingNothing(kube: Kube): Kube {
  return {
    ...kube,
    mergePatch: (call, ref, patch) =>
      kube.mergePatch(
        call,
        ref,
        JSON.stringify(patch).includes(AWAITED) ? { metadata: { annotations: { [AWAITED]: null } } } : patch,
      ),
  };
}

/** Returns the step in a form that has nothing to do while a worker is behind. */
function afterUpgrade(step: Step): Step {
  return {
    ...step,
    bind: (params, on) => {
      const bound = step.bind(params, on);
      return { ...bound, judge: (view) => (workersBehind(view).size > 0 ? { is: 'satisfied' } : bound.judge(view)) };
    },
  };
}

const EMPTY = { is: 'ok', objects: [], resourceVersion: '1', continue: null } as const;

function withoutWebhooks(kube: Kube): Kube {
  return {
    ...kube,
    list: async (call, kind, query) =>
      kind.kind.endsWith('WebhookConfiguration') ? EMPTY : kube.list(call, kind, query),
  };
}

function takingForEmpty(kube: Kube): Kube {
  return {
    ...kube,
    list: async (call, kind, query) => {
      const page = await kube.list(call, kind, query);
      return kind.kind === 'Pod' && page.is === 'refused' ? EMPTY : page;
    },
  };
}
