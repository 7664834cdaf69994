import { parseEndpoint } from '../../config/fields/address.ts';
import { componentManifests } from '../../desired/components.ts';
import { API_SERVER_CERTIFICATE } from '../../desired/node-certificates.ts';
import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { setServer } from '../../ports/commands/kubeadm/kubeadm.ts';
import { BEFORE_MOVE, stopMovedPods } from '../../ports/commands/relocation/relocation.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { currentLists } from '../../state/etcd/member-lists.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { factOf } from '../../state/fact.ts';
import { hasExpired } from '../../state/keys/expired-server.ts';
import { adminPlaces, certifiedNames } from '../../state/network/endpoint-change.ts';
import { haveAllMoved, movedServer, moveOf, withNewAddresses } from '../../state/network/relocation.ts';
import { etcdCertificates } from '../etcd/etcd-certificates.ts';
import { issueCertificates } from '../kubernetes/control-plane/api-server-certificate.ts';
import { kubeconfigPath } from '../kubernetes/control-plane/control-plane-kubeconfigs.ts';
import { fileChanges } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';

/** etcd's manifest comes last: a member that runs with its new address is then never stopped again by a resumed run. */
const FILES = [
  paths.kubeletFlags,
  paths.nodeKubeletConfig,
  paths.kubeadmConfig,
  paths.heldApiServer,
  ...Object.values(componentManifests),
  paths.manifest,
];

/**
 * Replaces the old addresses in a machine's files, while its kubelet is stopped. The manifests are edited, and not generated again, so that no other change of
 * cluster.yaml and no other version takes effect during the outage.
 */
export const machineMoved = defineStep({
  kind: 'machine-moved',
  risk: 'disruptive',
  attempts: 2,
  settleMs: 30_000,
  stops: () => [],
  title: (_params, on) => `let ${on} use the new addresses`,
  reads: (_params, on) => [...(['files', 'units', 'node', 'etcdData'] as const).map((fact) => ({ on, fact })), 'vault'],
  judge: (_params, view, on) => {
    const { files, servers, edits, restartsPods, saved, starts, renews } = workOn(view, on);
    if (!edits && !starts && !renews) return { is: 'satisfied' };
    const renewal = renews ? [{ summary: `issue ${API_SERVER_CERTIFICATE} anew: it has expired` }] : [];
    if (!edits)
      return {
        is: 'needed',
        risk: 'safe',
        changes: [...renewal, ...(starts ? [{ summary: `start ${KUBELET}` }] : [])],
      };
    const changes = [
      ...renewal,
      ...(saved === '' ? [] : [{ summary: `copy etcd’s data to ${saved}/${BEFORE_MOVE}` }]),
      ...(restartsPods ? [{ summary: `issue the certificates in ${paths.pkiDirectory} for the new address` }] : []),
      ...servers.map(({ path, url }) => ({ summary: `set the server in ${path} to ${url}` })),
      ...files.flatMap((file) => fileChanges(factOf(view, on, 'files'), file)),
      { summary: `restart ${KUBELET}${restartsPods ? ' and the static pods' : ' (containers keep running)'}` },
    ];
    return { is: 'needed', changes, risk: restartsPods ? 'disruptive' : 'safe' };
  },
  apply: async (_params, ctx, view, on) => {
    const { files, servers, edits, restartsPods, saved, renews } = workOn(view, on);
    if (restartsPods && view.desired.hosts.has(on)) await etcdCertificates.bind({}, on).apply(ctx, view);
    if (renews || (restartsPods && view.desired.controlPlanes.has(on)))
      await issueCertificates(ctx, view, on, ['apiserver'], keptNames(view, on));
    if (edits) await runOrThrow(ctx, systemctl('stop', [KUBELET]));
    if (restartsPods) await runOrThrow(ctx, stopMovedPods(saved));
    for (const { path, url } of servers) await runOrThrow(ctx, setServer(url, [path]));
    for (const file of files) await placeFiles(ctx, view, on, [file]);
    await runOrThrow(ctx, systemctl('start', [KUBELET]));
  },
});

function workOn(view: View, on: HostId) {
  const { controlPlanes, hosts, config } = view.desired;
  const [{ text, at }, node] = [factOf(view, on, 'files'), factOf(view, on, 'node')];
  // The ordinary steps update a control plane that still works, without an outage.
  const isCutOff = moveOf(view, on) !== undefined || (controlPlanes.has(on) && haveAllMoved(view, 'etcd'));
  const files = (isCutOff ? FILES : []).flatMap((path) => {
    const [old = '', fact] = [text.get(path), at.get(path)];
    const content = withNewAddresses(view, old);
    return content === old || fact?.is !== 'file' ? [] : [{ path, content, mode: fact.mode }];
  });
  const servers = [...(node?.kubeconfigServers ?? [])].flatMap(([name, old]) => {
    const url = movedServer(view, old);
    return url === old ? [] : [{ path: kubeconfigPath(name), url }];
  });
  const isSetUp = node?.kubeconfigs.has('kubelet') === true || text.has(paths.manifest);
  const edits = isSetUp && files.length + servers.length > 0;
  const restartsPods = edits && isCutOff && (controlPlanes.has(on) || hosts.has(on));
  const saves = restartsPods && holdsData(view, on) && currentLists(view).length === 0;
  const starts = isSetUp && ['inactive', 'failed'].includes(factOf(view, on, 'units').get(KUBELET)?.active ?? '');
  // An earlier run may have moved the machine long ago. The relocation waits for its API server, so the renewal cannot be left to the next plan.
  const renews =
    isSetUp && isCutOff && !restartsPods && controlPlanes.has(on) && hasExpired(view, on, API_SERVER_CERTIFICATE);
  return { files, servers, edits, restartsPods, starts, renews, saved: saves ? config.spec.etcd.dataDir : '' };
}

/**
 * Returns the present SANs with the new addresses. They stay, because the next plan may refuse the change of cluster.yaml that drops one, such as another
 * Service network. An old address stays too if it was the endpoint, which flannel uses until the next plan.
 */
function keptNames(view: View, on: HostId): readonly string[] | undefined {
  const endpoints = adminPlaces(view).map((place) => parseEndpoint(place)?.host);
  return certifiedNames(view, on)?.flatMap((name) => {
    const moved = withNewAddresses(view, name);
    return moved !== name && endpoints.some((host) => host === name || host === moved) ? [moved, name] : moved;
  });
}
