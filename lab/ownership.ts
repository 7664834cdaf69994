import { existsSync, readFileSync } from 'node:fs';
import { LabError } from './errors.ts';
import { kernelNames, labPaths } from './paths.ts';

// A lab's kernel objects are named after the lab alone, but each user's cache has its own labs. So the bridge has the lab's directory as its alias, which shows
// the cache that the lab belongs to. The bridge is made first and removed with the rest.

/** Returns the directory of the lab that runs under this name from another cache, or undefined where there is none. */
export function foreignFolder(lab: string, alias: (bridge: string) => string = readAlias): string | undefined {
  const folder = alias(kernelNames(lab).bridge);
  // When that directory is gone, no other cache can remove the rest of the lab.
  return folder === '' || folder === labPaths(lab).directory || !existsSync(folder) ? undefined : folder;
}

export function refuseForeign(lab: string, alias?: (bridge: string) => string): void {
  const folder = foreignFolder(lab, alias);
  if (folder === undefined) return;
  throw new LabError(
    'lab-of-another-cache',
    `A lab "${lab}" runs on this computer already: that of ${folder}.`,
    `Use another name, or set KEELSON_CACHE to the folder that labs/${lab} is in.`,
  );
}

function readAlias(bridge: string): string {
  try {
    return readFileSync(`/sys/class/net/${bridge}/ifalias`, 'utf8').trim();
  } catch {
    return ''; // no such bridge
  }
}
