import { bundleIn } from '../desired/bundle.ts';
import { paths } from '../desired/paths.ts';
import { foundSoftware } from '../ports/commands/preflight/found-software.ts';
import { defineProbe, keyValues, only } from './probe.ts';
import type { FoundSoftware } from './types.ts';

/** Finds software that keelson has not installed: files at the bundle's install paths that keelson has not recorded, and existing state of containerd. */
export const foundSoftwareProbe = defineProbe<FoundSoftware>({
  commands: ({ software }) => {
    const places = bundleIn(software)?.manifest.files.map(({ install }) => install);
    return places === undefined ? [] : [foundSoftware(paths.artefactStamps, paths.containerdState, places)];
  },
  parse: (results) => {
    if (results.length === 0) return { programs: new Map(), hasState: false };
    const found = keyValues(only(results).stdout);
    const programs = (found.get('program') ?? []).map((line): [string, string] => {
      const at = line.lastIndexOf('|');
      return [line.slice(0, at), line.slice(at + 1)];
    });
    return { programs: new Map(programs), hasState: found.has('state') };
  },
});
