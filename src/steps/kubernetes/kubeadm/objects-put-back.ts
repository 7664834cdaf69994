import { parseAllDocuments } from 'yaml';
import { isOfCluster } from '../../../config/fields/kubeadm-patches.ts';
import { kubeadmClusterOf, withExistingEtcd } from '../../../desired/kubeadm-cluster.ts';
import { paths } from '../../../desired/paths.ts';
import type { Installed } from '../../../facts/kube-installed.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import type { KubeObject } from '../../../model/kube-object.ts';
import { runRead } from '../../../ports/answer.ts';
import { kubeadmObjects } from '../../../ports/commands/kubeadm/kubeadm.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { asV1beta4 } from '../../../render/cluster-configuration.ts';
import { parsedFields } from '../../../render/fields.ts';
import { clusterConfiguration, kubeadmInitConfig } from '../../../render/kubeadm-cluster.ts';
import { KUBEADM_RBAC } from '../../../render/kubeadm-rbac.ts';
import { withPatches } from '../../../render/patches.ts';
import { yamlText } from '../../../render/yaml.ts';
import { desiredNode, liveCluster } from '../../../state/cluster-view.ts';
import { effectOf, type LostObject, lostObjects, nameOfObject } from '../../../state/control-plane/lost-objects.ts';
import { endpointUrl } from '../../../state/network/endpoint-change.ts';
import { verdictFor } from '../../lib/compare.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { recordLastApplied } from '../../vault/last-applied-settings.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { initSettings } from './init-settings.ts';

/** kubeadm's number of CoreDNS pods. A further plan scales them with the cluster. */
const REPLICAS = 2;

/**
 * Creates the objects of `kubeadm init` that somebody has deleted. The machine's kubeadm only prints them, because its phases would also overwrite the objects
 * that still exist. A policy may refuse an object. That does not fail this step, because other work would stop: {@link objectsChecked} reports it.
 */
export const objectsPutBack = defineStep({
  kind: 'objects-put-back',
  traits: { changesCluster: true, seenByApi: true, besideEtcd: true, leavesNoTrace: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'put back the missing objects of kubeadm init',
  reads: (_params, on) => [{ on, fact: 'runtime' }, 'kube', 'vault'],
  stops: () => [],
  judge: (_params, view) => {
    const lost = lostObjects(view);
    const check = verdictFor(
      lost.map(({ ref, isScaledDown }): Change => {
        if (isScaledDown) return { summary: `scale ${nameOfObject(ref)} from 0 to ${REPLICAS} pods` };
        return { summary: `create ${nameOfObject(ref)}`, ...(ref.kind.endsWith('Binding') && { rights: true }) };
      }),
    );
    const effect = [...new Set(lost.flatMap((one) => effectOf(view, one) ?? []))].join('; ');
    return check.is === 'needed' && effect !== '' ? { ...check, risk: 'disruptive', effect } : check;
  },
  apply: async (_params, ctx, view, on) => {
    for (const refusal of await putBack(ctx, view, on)) ctx.note(refusal, 'important');
  },
});

/** Tries the refused objects again, and fails if one is still refused. It runs after all other steps. */
export const objectsChecked = defineStep({
  kind: 'objects-checked',
  traits: { changesCluster: true, seenByApi: true, mayWait: true },
  risk: 'safe',
  attempts: 3,
  settleMs: 5_000,
  title: () => 'check that the missing objects are back',
  reads: (_params, on) => [{ on, fact: 'runtime' }, 'kube', 'vault'],
  judge: (_params, view) => (lostObjects(view).length === 0 ? { is: 'satisfied' } : { is: 'needed', changes: [] }),
  apply: async (_params, ctx, view, on) => {
    const refusals = await putBack(ctx, view, on);
    if (refusals.length > 0)
      throw new KeelsonError('kube.refused', refusals.join('; '), {
        action: 'If a policy refuses the object, add an exception for it. Then run keelson apply.',
      });
  },
});

/** Tries to put back every lost object, and returns the refusals. */
async function putBack(ctx: StepContext, view: View, on: HostId): Promise<readonly string[]> {
  const cluster = liveCluster(view);
  if (cluster === null) return retryWhenApiReady(ctx, view);
  const call = { on: cluster.through, signal: ctx.signal };
  await recordLastApplied(ctx, view);
  const printed = new Map<Installed, readonly KubeObject[]>();
  const objectOf = async ({ of, ref }: LostObject): Promise<KubeObject> => {
    const objects = printed.get(of) ?? (await objectsOf(of, ctx, view, on));
    printed.set(of, objects);
    const object = objects.find(({ kind, metadata }) => kind === ref.kind && metadata.name === ref.name);
    if (object !== undefined) return object;
    throw new KeelsonError('internal', `kubeadm has printed no ${nameOfObject(ref)}`, { host: on });
  };
  const refusals: string[] = [];
  for (const lost of lostObjects(view)) {
    const answer = lost.isScaledDown
      ? await ctx.kube.mergePatch(call, lost.ref, { spec: { replicas: REPLICAS } })
      : await ctx.kube.create(call, await objectOf(lost));
    if ('message' in answer)
      refusals.push(`the API server refused to put back ${nameOfObject(lost.ref)}: ${answer.message}`);
  }
  return refusals;
}

async function objectsOf(of: Installed, ctx: StepContext, view: View, on: HostId): Promise<readonly KubeObject[]> {
  const print = async (what: Parameters<typeof kubeadmObjects>[0]) =>
    (await runRead(ctx.host, kubeadmObjects(what, configOf(view, on)), ctx.signal)).stdout;
  if (of !== 'kubeadm') return parseAllDocuments(await print(of)).flatMap((one) => (one.toJS() as KubeObject) ?? []);
  const kubelet = liveCluster(view)?.kubeletConfig ?? (await print('kubelet'));
  return [
    ...KUBEADM_RBAC,
    configMap('kube-system', 'kubeadm-config', { ClusterConfiguration: yamlText(settingsOf(view)) }),
    configMap('kube-system', 'kubelet-config', { kubelet }),
    configMap('kube-public', 'cluster-info', { kubeconfig: joinKubeconfig(view) }),
  ];
}

/** Returns the ClusterConfiguration. The stored one comes first, because it may name images that cluster.yaml does not know. */
function settingsOf(view: View): Readonly<Record<string, unknown>> {
  const { desired } = view;
  const stored = liveCluster(view)?.kubeadmConfig ?? null;
  return (
    (stored === null ? null : parsedFields(asV1beta4(stored))) ?? {
      ...clusterConfiguration(withExistingEtcd(kubeadmClusterOf(desired.config, desired))),
      ...(desired.config.spec.network.withoutKubeProxy === true && { proxy: { disabled: true } }),
    }
  );
}

function configOf(view: View, on: HostId): string {
  const { criSocket, files } = view.desired;
  const node = desiredNode(view, on);
  // The node's own patches are left out, because the objects are those of all nodes.
  const patches = (files.patches[on] ?? []).filter(isOfCluster);
  const patched = patches.length > 0 && { patchesDirectory: paths.patchDirectory };
  const text = kubeadmInitConfig(
    {
      node: { nodeName: node.name, criSocket, labels: {}, kubeletExtraArgs: [], ignorePreflightErrors: [], ...patched },
      ...initSettings(view, on),
    },
    settingsOf(view),
  );
  return withPatches(text, patches);
}

function joinKubeconfig(view: View): string {
  const authorities = Buffer.from(view.desired.clusterKeys.get('kubernetes-ca') ?? '').toString('base64');
  // kubeadm and keelson both expect plain values, each on one line.
  return [
    'apiVersion: v1',
    'clusters:',
    '- cluster:',
    `    certificate-authority-data: ${authorities}`,
    `    server: ${endpointUrl(view)}`,
    '  name: ""',
    'kind: Config',
    '',
  ].join('\n');
}

function configMap(namespace: string, name: string, data: Readonly<Record<string, string>>): KubeObject {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { namespace, name }, data };
}
