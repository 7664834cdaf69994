import { type KubeconfigName as Name, nextManifest, renewableKubeconfigs } from '../../../desired/components.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { tryParseCertificate } from '../../../model/x509.ts';
import { isInUse } from '../../../state/cluster-complete.ts';
import { isControlPlane } from '../../../state/control-plane/control-plane.ts';
import { factOf, fileExists } from '../../../state/fact.ts';
import { readAt } from '../../../state/keys/certificates.ts';
import { expiryIfRenewalDue } from '../../../state/keys/renewal.ts';
import { downMinority } from '../../../state/minority.ts';
import { wordParam } from '../../lib/params.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { restartPrepared } from './control-plane-component.ts';
import { kubeconfigPath, kubeVipRestart, makeKubeconfigs, userOf } from './control-plane-kubeconfigs.ts';

/**
 * Renews a kubeconfig before its certificate expires, and restarts the component that uses it, because a component reads its kubeconfig only at startup.
 */
export const kubeconfigRenewed = defineStep<{ name: Name }, { name: Name }>({
  kind: 'kubeconfig-renewed',
  traits: { besideEtcd: true, renews: true },
  risk: 'disruptive',
  attempts: 2,
  settleMs: 10_000,
  parse: (params) => ({ name: wordParam(params, 'name', renewableKubeconfigs) }),
  stops: ({ name }) => [userOf(name) ?? []].flat(),
  title: ({ name }, on) => `renew the certificate in ${name}.conf on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'node' }, { on, fact: 'components' }, 'kube', 'vault'],
  judge: ({ name }, view, on): StepVerdict => {
    const ends = endOf(view, on, name);
    const component = userOf(name);
    // `controlPlaneComponent` finishes an interrupted restart, but does not run while a machine is down.
    const isLeft =
      component !== null &&
      fileExists(factOf(view, on, 'files'), nextManifest(component)) &&
      downMinority(view).length > 0;
    if (ends === null && !isLeft) return { is: 'satisfied' };
    const why = ends === null ? 'a run was interrupted' : `its certificate expires on ${ends}`;
    return {
      is: 'needed',
      changes: [
        { summary: `make ${kubeconfigPath(name)} again: ${why}` },
        ...(component === null ? [] : [{ summary: `restart ${component}, which reads it` }]),
        ...kubeVipRestart(view, on, [name]),
      ],
      risk: component !== null && isInUse(view) ? 'disruptive' : 'safe',
    };
  },
  apply: async ({ name }, ctx, view, on) => {
    const component = userOf(name);
    await makeKubeconfigs(ctx, view, on, { missing: [], replaced: [name] });
    if (component !== null) await restartPrepared(ctx, view, on, component);
  },
});

function endOf(view: View, on: HostId, name: Name): string | null {
  if (!isControlPlane(view, on)) return null;
  const certificate = tryParseCertificate(factOf(view, on, 'node')?.kubeconfigCertificates.get(name) ?? '');
  const ca = view.desired.clusterKeys.get('kubernetes-ca') ?? null;
  return certificate === null ? null : expiryIfRenewalDue(view, on, certificate, ca, readAt(view, on));
}
