import type { TarEntry } from '../../src/files/tar.ts';
import { pathIn, upstreamImage } from '../../src/testing/upstream-images.ts';
import type { BaseFiles, ImageRecipe } from './recipe.ts';

/** What the lab puts into one image. */
export interface ImageContent {
  /** The names of the recipe's programs, each with its path in the image. */
  readonly programs: readonly { readonly name: string; readonly path: string }[];
  readonly base?: BaseFiles;
  readonly scripts: readonly TarEntry[];
  readonly start: {
    readonly entrypoint: readonly string[];
    readonly command?: readonly string[];
    readonly user?: string;
  };
}

/** Returns those parts of a recipe that upstream's image of this name and tag has too, with upstream's paths, user and entry point. */
export function imageContent(recipe: ImageRecipe, reference: string): ImageContent {
  const { base, ownEntrypoint } = recipe;
  if (ownEntrypoint !== undefined)
    return { programs: [], ...(base && { base }), scripts: [], start: { entrypoint: ownEntrypoint } };
  const upstream = upstreamImage(reference);
  if (upstream === undefined) throw new Error(`the table of upstream's images has no row for ${reference}`);
  const has = (path: string): boolean => upstream.programs.includes(path);
  const placed = (files: Readonly<Record<string, string>>) =>
    Object.entries(files).flatMap(([file, value]) => {
      const path = pathIn(upstream, file);
      return path === undefined ? [] : [{ path, value }];
    });
  const { entrypoint, command, user } = upstream;
  return {
    programs: placed(recipe.programs).map(({ path, value }) => ({ name: value, path })),
    ...(base && {
      base: {
        ...base,
        programs: base.programs.filter(has),
        links: Object.fromEntries(Object.entries(base.links).filter(([path]) => has(path))),
      },
    }),
    scripts: placed(recipe.scripts ?? {}).map(({ path, value }) => ({
      type: 'file',
      path: path.slice(1),
      mode: 0o755,
      content: `#!/bin/sh\n${value}\n`,
    })),
    start: { entrypoint, ...(command && { command }), ...(user === undefined || recipe.asRoot ? {} : { user }) },
  };
}
