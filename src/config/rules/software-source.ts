import type { Path } from '../yaml/path.ts';
import type { ConfigRule } from './types.ts';

/** Refuses fields that belong to another software source than the chosen one, because they would have no effect. */
export const softwareSource: ConfigRule = (draft) => {
  const software = draft.spec?.software;
  if (software === undefined) return [];
  const path: Path = ['spec', 'software'];
  const source = 'source' in software ? software.source : 'packages';
  // The other fields cannot be checked if `source` itself is invalid.
  if (source === undefined) return [];
  const code = 'config.software-source';
  const found = [];
  if (source === 'bundle' && !('bundle' in software)) {
    const action = 'add bundle: with the path of the directory';
    found.push({ code, path: [...path, 'source'], message: 'is bundle, but no bundle is named', action } as const);
  }
  for (const [field, owner] of [
    ['bundle', 'bundle'],
    ['repository', 'packages'],
    ['containerdFrom', 'packages'],
  ] as const) {
    if (source === owner || !(field in software)) continue;
    const message = `belongs to source: ${owner}, but the source is ${source}`;
    found.push({ code, path: [...path, field], message, action: `remove it, or set source: ${owner}` } as const);
  }
  return found;
};
