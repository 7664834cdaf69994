import type { Ports } from '../../../src/engine/types.ts';
import { refusal } from '../../../src/model/finding.ts';
import { ok } from '../../../src/testing/sim/handler.ts';
import type { Mutation } from './commands.ts';
import { unrefused } from './late-mutations.ts';
import { satisfied } from './mutations.ts';
import { policy } from './world.ts';

/** Variants of keelson in which keys, backups and the vault disagree on which time they belong to. */
export const keyMutations = {
  'a restore does not ask which keys the backup’s objects have': {
    policy: {
      ...policy,
      kinds: policy.kinds.map((kind) => (kind.kind === 'former-keys-cleared' ? satisfied(kind) : kind)),
    },
  },
  'the vault forgets thefts': {
    ports: (ports) => ({ ...ports, vault: forgetting(ports.vault) }),
    policy: { ...policy, kinds: policy.kinds.map((kind) => (kind.kind === 'theft-recorded' ? satisfied(kind) : kind)) },
  },
  'a restore accepts an old vault': { ...unrefused('restore', 'safety.vault-old'), ports: fetchingNothing },
  'a stolen CA waits for a third member': {
    policy: {
      ...policy,
      refusals: (view, intent) => [
        ...policy.refusals(view, intent),
        ...(intent.kind === 'rotate' && view.desired.members.length === 2
          ? [refusal('safety.quorum', 'etcd has two members')]
          : []),
      ],
    },
  },
  'the vault stays on the operator’s computer': { ports: storingNothing },
  'the pod network keeps its token': { ports: (ports) => ({ ...ports, kube: restartingNoDaemonSet(ports.kube) }) },
} satisfies Record<string, Mutation>;

/** Returns ports that open no machine's copy of the vault, and that take no recorded serial for a newer one. */
function fetchingNothing(ports: Ports): Ports {
  const read: Ports['vault']['read'] = async () => {
    const state = await ports.vault.read();
    if (state.is !== 'open' || state.version === undefined) return state;
    return { ...state, version: { ...state.version, overrules: Number.MAX_SAFE_INTEGER } };
  };
  return {
    ...ports,
    vault: { ...ports.vault, read },
    vaultCache: { ...ports.vaultCache, open: async () => 'damaged' },
  };
}

function forgetting(vault: Ports['vault']): Ports['vault'] {
  const read: typeof vault.read = async () => {
    const state = await vault.read();
    if (state.is !== 'open' || state.identity.history === undefined) return state;
    return { ...state, identity: { ...state.identity, history: { ...state.identity.history, thefts: [] } } };
  };
  return { ...vault, read };
}

/** The machines say that they have stored each version of the vault. */
function storingNothing(ports: Ports): Ports {
  const machines = [...ports.machines].map(([id, machine]) => {
    const bind: typeof machine.bind = (binding) => {
      const host = machine.bind(binding);
      return {
        ...host,
        run: async (command, ...rest) => (command.builder === 'vault-store' ? ok() : host.run(command, ...rest)),
      };
    };
    return [id, { ...machine, bind }] as const;
  });
  return { ...ports, machines: new Map(machines) };
}

function restartingNoDaemonSet(kube: Ports['kube']): Ports['kube'] {
  return {
    ...kube,
    mergePatch: (call, ref, patch) =>
      kube.mergePatch(call, ref, ref.kind === 'DaemonSet' && 'spec' in patch ? {} : patch),
  };
}
