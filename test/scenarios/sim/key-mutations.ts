import type { Ports } from '../../../src/engine/types.ts';
import { refusal } from '../../../src/model/finding.ts';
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
  'a restore accepts an old vault': unrefused('restore', 'safety.vault-old'),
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
  'the pod network keeps its token': { ports: (ports) => ({ ...ports, kube: restartingNoDaemonSet(ports.kube) }) },
} satisfies Record<string, Mutation>;

function forgetting(vault: Ports['vault']): Ports['vault'] {
  const read: typeof vault.read = async () => {
    const state = await vault.read();
    if (state.is !== 'open' || state.identity.history === undefined) return state;
    return { ...state, identity: { ...state.identity, history: { ...state.identity.history, thefts: [] } } };
  };
  return { ...vault, read };
}

function restartingNoDaemonSet(kube: Ports['kube']): Ports['kube'] {
  return {
    ...kube,
    mergePatch: (call, ref, patch) =>
      kube.mergePatch(call, ref, ref.kind === 'DaemonSet' && 'spec' in patch ? {} : patch),
  };
}
