import { paths } from '../../../desired/paths.ts';
import { factOf } from '../../../state/fact.ts';
import { verdictFor } from '../../lib/compare.ts';
import { textParams } from '../../lib/params.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { defineStep } from '../../lib/types.ts';
import { makeComponents, manifestFile } from './control-plane-component.ts';

/** Starts an API server at the end of a restore. `from` is the id of the etcd cluster whose data is replaced. */
export const apiServerResumed = defineStep<{ from: string }, { from: string }>({
  kind: 'api-server-resumed',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  parse: textParams('from'),
  title: (_params, on) => `start the API server on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: ({ from }, view, on) => {
    const isBack =
      view.desired.cluster.etcdClusterId !== from && factOf(view, on, 'files').text.has(paths.apiServerManifest);
    return verdictFor(isBack ? [] : [{ summary: `create ${paths.apiServerManifest} again` }]);
  },
  // The step does not wait for the API server to become ready. The API server may lack the encryption keys for the restored data, and only `keelson apply`
  // provides those keys.
  apply: async (_params, ctx, view, on) => {
    const { texts } = await makeComponents(ctx, view, on);
    await placeFiles(ctx, view, on, [manifestFile('kube-apiserver', texts['kube-apiserver'])]);
  },
});
