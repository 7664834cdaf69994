import { paths } from '../../../desired/paths.ts';
import { parseTexts } from '../../../facts/files.ts';
import { runRead } from '../../../ports/answer.ts';
import { readFiles, removePaths } from '../../../ports/commands/files/files.ts';
import { otherProxyUsers, ownProxyOn } from '../../../state/adoption/own-proxies.ts';
import { verdictFor } from '../../lib/compare.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { defineStep } from '../../lib/types.ts';

const manifestOf = (file: string): string => `${paths.manifestDirectory}/${file}`;
const copyOf = (file: string): string => `/etc/kubernetes/${file}.set-aside`;

/** Stops a worker's proxy for the API, after its kubelet and kube-proxy have moved to the endpoint. The proxy stays while anything else needs it. */
export const ownProxyRemoved = defineStep({
  kind: 'own-proxy-removed',
  traits: { seenByApi: true, mayWait: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `stop the proxy for the API on ${on}`,
  reads: (_params, on) => [{ on, fact: 'traits' }, 'kube'],
  judge: (_params, view, on) => {
    const file = ownProxyOn(view, on);
    const isUnused = file !== undefined && otherProxyUsers(view, on).length === 0;
    return verdictFor(isUnused ? [{ summary: `move ${manifestOf(file)} to ${copyOf(file)}` }] : []);
  },
  apply: async (_params, ctx, view, on) => {
    const file = ownProxyOn(view, on);
    if (file === undefined) return;
    const { stdout } = await runRead(ctx.host, readFiles([manifestOf(file)]), ctx.signal);
    const content = parseTexts(stdout).get(manifestOf(file));
    if (content === undefined) return;
    await ctx.host.putFiles([{ path: copyOf(file), mode: '600', content }], ctx.signal);
    await runOrThrow(ctx, removePaths([manifestOf(file)]));
  },
});
