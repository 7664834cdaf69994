import type { StepContext } from '../../ports/step-context.ts';
import type { ClusterIdentity } from '../../ports/vault.ts';

/** Creates a cluster's vault, with a new random cluster token for the bootstrap. */
export async function makeVault(
  { vault, random, clock, note }: Pick<StepContext, 'vault' | 'random' | 'clock' | 'note'>,
  cluster: string,
  edition: Pick<ClusterIdentity, 'defaults'> = {},
): Promise<void> {
  const created = await vault.create({
    clusterUid: random.uuid(),
    clusterToken: `${cluster}-${random.hex(8)}`,
    createdAt: clock.now().toISOString(),
    etcd: { phase: 'new' },
    drains: true,
    ...edition,
  });
  if (created.identityMade !== null)
    note(
      `keep a copy of the new age identity ${created.identityMade}, for example in a password manager: the vault and the backups cannot be opened without it`,
      'important',
    );
}
