import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { oldVault, unread } from '../../etcd-cluster/plan/refusals.ts';
import { objectNames } from '../../etcd-cluster/render/names.ts';
import { KEELSON, wantedForm } from '../../etcd-cluster/render/tls-form.ts';
import { passLacks } from '../../etcd-cluster/state/rotation.ts';
import { etcdClusterFacts } from '../../etcd-cluster/state/set.ts';
import { KeelsonError } from '../../model/errors.ts';
import { refused } from '../run/run.ts';
import { caOf, progressOf, type RotationReport } from '../status/rotation-status.ts';
import type { EtcdClusterContext } from './open.ts';
import { planEtcdCluster } from './run.ts';

/** Throws unless the vault has the CA of this etcd. The error says how to replace a CA that comes from another issuer. */
export function mustHaveOwnCa(config: EtcdClusterConfig): void {
  const [issuer] = wantedForm(config).issuers;
  if (issuer === KEELSON) return;
  const { name, namespace } = config.metadata;
  if (issuer === undefined)
    throw new KeelsonError('usage', `${name} uses no TLS, so it has no CA`, {
      action: 'To give it one, set spec.tls, and run keelson apply.',
    });
  const first =
    config.spec.tls.issuer === 'certManager'
      ? `Run kubectl delete secret ${objectNames(config).ca.secret} --namespace ${namespace}: cert-manager makes a new CA.`
      : 'Make an issuer with the new CA, and name it in spec.tls.issuer.';
  throw new KeelsonError(
    'usage',
    `the CA of ${name} belongs to cert-manager’s ${issuer}, so keelson cannot rotate it`,
    {
      action: `${first} Then run keelson apply: it moves the members to that CA.`,
    },
  );
}

/** Reads the progress of a CA rotation. Changes nothing. */
export async function readEtcdClusterRotation(
  context: EtcdClusterContext,
  signal: AbortSignal,
): Promise<RotationReport> {
  mustHaveOwnCa(context.config);
  const { view } = await planEtcdCluster(context, signal);
  const refusals = [...unread(view), ...oldVault(view)];
  if (refusals.length > 0) throw refused(refusals);
  const { ca, sealed, rotation } = etcdClusterFacts(view);
  const { name } = context.config.metadata;
  if (sealed !== null) throw new KeelsonError(sealed.code, sealed.because);
  if (ca === null)
    throw new KeelsonError('vault.absent', `keelson finds no vault that contains the CA of ${name}`, {
      action:
        'Check that you are in the right directory, or restore the vault directory from its backup. If this etcd does not exist yet, run keelson apply: it creates the CA.',
    });
  const report = { cluster: name, etcdCa: caOf(ca) };
  return rotation === null ? report : { ...report, rotation: progressOf(rotation, passLacks(view)) };
}
