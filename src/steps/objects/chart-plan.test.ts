import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { maskOf } from '../../desired/chart-mask.ts';
import type { Chart, HelmRelease } from '../../desired/charts.ts';
import type { Revision } from '../../facts/kube-releases.ts';
import { withPreviews } from '../../facts/release-preview.ts';
import type { KubeFacts, View } from '../../facts/types.ts';
import { Secret } from '../../model/secret.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { known, openVault } from '../../testing/views/scene.ts';
import { portWith } from '../../testing/world.ts';
import { releasesOfOthers, unlistedReleases } from './chart-plan.ts';
import { chartRefusal } from './chart-refusals.ts';

const entry = { chart: './web', name: 'web', namespace: 'web' };
const at = (year: number) => `${year}-01-01T00:00:00Z`;

function revision(year: number, status: string, isOwn = true): Revision {
  const data = { release: btoa(gzipSync('{}').toString('base64')) };
  const record = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'web', creationTimestamp: at(year) }, data };
  return { number: year, status, record, ...(isOwn && { digest: 'old' }) };
}

/** Returns the codes of the warnings and the refusal for a changed chart with one object, which Argo CD last wrote to in 2022. */
async function findingsFor(kind: string, revisions: readonly Revision[]): Promise<readonly string[]> {
  const object = { apiVersion: 'v1', kind, metadata: { name: 'web' } };
  const fieldsV1 = { 'f:metadata': { 'f:annotations': { 'f:argocd.argoproj.io/tracking-id': {} } } };
  const managedFields = [{ manager: 'argocd-controller', operation: 'Update', time: at(2022), fieldsV1 }];
  const live = { ...object, metadata: { name: 'web', managedFields } };
  const chart: Chart = {
    title: 'web 2.0.0',
    path: './web',
    sha256: '',
    digest: 'new',
    values: new Secret(''),
    mask: maskOf({}),
    settings: new Map(),
    manifests: [{ object, where: 'web.yaml' }],
    crds: [],
    hooks: [],
  };
  const release: HelmRelease = { id: 'web/web', entry, field: [], isPodNetwork: false, chart };
  const kube = portWith<KubeApi>('kube', {
    get: async (_call, ref) => ({ is: 'ok', object: ref.kind === kind ? live : revision(2020, '').record }),
    preview: async (_call, sent) => ({ is: 'ok', object: sent, made: false }),
    previewChart: async () => ({
      is: 'failed',
      message: revisions.length === 0 ? `${kind} "web" exists and cannot be imported` : 'timeout',
    }),
  });
  const facts = {
    cluster: { releases: new Map([[release.id, { revisions, workloads: [] }]]) },
  } as unknown as KubeFacts;
  const value = await withPreviews(facts, null, [release], kube, new AbortController().signal);
  const view = { desired: { releases: [release] }, facts: { kube: known(value) } } as unknown as View;
  return [...releasesOfOthers(view), chartRefusal(view, [release])].flatMap((one) => one?.code ?? []);
}

it.each([
  ['before keelson’s last revision', [revision(2021, 'superseded'), revision(2023, 'deployed')], []],
  ['after keelson’s last revision', [revision(2021, 'deployed')], ['kube.skipped']],
  ['in the same second', [revision(2022, 'deployed')], ['kube.skipped']],
  ['before a failed revision', [revision(2021, 'deployed'), revision(2023, 'failed')], ['kube.skipped']],
  ['before a revision by hand', [revision(2021, 'superseded'), revision(2023, 'deployed', false)], ['kube.skipped']],
])('Argo CD has written to a release %s', async (_, revisions, codes) => {
  expect(await findingsFor('ConfigMap', revisions)).toEqual(codes);
});

it('a chart without a release is skipped if Argo CD runs its workload, and refused if another object collides', async () => {
  expect(await findingsFor('Deployment', [])).toEqual(['kube.skipped']);
  expect(await findingsFor('ClusterRole', [])).toEqual(['kube.foreign']);
});

it('the plan does not offer to uninstall an unlisted release, which another tool may run', () => {
  const vault = known({ ...openVault('handed-over'), applied: { spec: { addons: [entry] } } });
  const [warning] = unlistedReleases({ desired: { releases: [] }, facts: { vault } } as unknown as View);
  expect(warning?.action).toContain('leave it installed');
  expect(warning?.action).not.toContain('helm uninstall');
});
