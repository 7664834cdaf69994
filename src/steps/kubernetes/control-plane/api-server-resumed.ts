import { paths } from '../../../desired/paths.ts';
import { factOf } from '../../../state/fact.ts';
import { verdictFor } from '../../lib/compare.ts';
import { textParams } from '../../lib/params.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { defineStep } from '../../lib/types.ts';
import { awaitApiServer } from './api-server.ts';
import { makeComponents, manifestFile } from './control-plane-component.ts';

const READY_MS = 90_000;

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
  // The `apply` that follows corrects the restored objects only if an API server answers. But one that stays unready is no error: it may lack the encryption
  // keys for the restored data, and only `keelson apply` provides those keys.
  apply: async (_params, ctx, view, on) => {
    const { texts } = await makeComponents(ctx, view, on);
    await placeFiles(ctx, view, on, [manifestFile('kube-apiserver', texts['kube-apiserver'])]);
    await awaitApiServer(ctx, view, { withinMs: READY_MS }, [{ host: on }]);
  },
});
