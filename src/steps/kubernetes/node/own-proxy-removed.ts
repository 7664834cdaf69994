import { setAsidePath } from '../../../desired/installers.ts';
import { paths } from '../../../desired/paths.ts';
import { parseTexts } from '../../../facts/files.ts';
import type { FileSpec } from '../../../model/file.ts';
import { runRead } from '../../../ports/answer.ts';
import { readFiles, removePaths } from '../../../ports/commands/files/files.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { otherProxyUsers, ownProxyOn } from '../../../state/adoption/own-proxies.ts';
import { verdictFor } from '../../lib/compare.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { type Change, defineStep } from '../../lib/types.ts';

const manifestOf = (file: string): string => `${paths.manifestDirectory}/${file}`;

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
    return verdictFor(isUnused ? [settingAside(file)] : []);
  },
  apply: async (_params, ctx, view, on) => {
    const file = ownProxyOn(view, on);
    if (file !== undefined) await setAside(ctx, file);
  },
});

export function settingAside(file: string): Change {
  return { summary: `move ${manifestOf(file)} to ${setAsidePath(file)}` };
}

/** Moves a static pod's manifest out of the kubelet's directory. Returns the files that would start the pod again. */
export async function setAside(ctx: StepContext, file: string): Promise<readonly FileSpec[]> {
  const path = manifestOf(file);
  const { stdout } = await runRead(ctx.host, readFiles([path]), ctx.signal);
  const content = parseTexts(stdout).get(path);
  if (content === undefined) return [];
  await ctx.host.putFiles([{ path: setAsidePath(file), mode: '600', content }], ctx.signal);
  await runOrThrow(ctx, removePaths([path]));
  return [{ path, mode: '600', content }];
}
