import { clusterRecipe } from '../../lab/bundle/cluster-recipe.ts';
import { run } from '../../lab/bundle/command.ts';
import { ensurePrograms } from '../../lab/bundle/index.ts';
import { type Software, softwares, versionsOf } from '../../lab/bundle/versions.ts';
import { describeError } from '../../lab/errors.ts';
import { Interrupted } from './run-command.ts';

// The demo and the tests take Kubernetes from the source that needs the least time. SOFTWARE overrides the choice.

export interface Choice {
  readonly software: Software;
  readonly why: string;
  /** Nobody has asked for this source, so a build may replace it. */
  readonly mayCompile: boolean;
}

const ORIGINS: Readonly<Record<Software, string>> = {
  conda: 'from conda-forge',
  releases: 'from the release files',
  source: 'compiled from source',
};

/** Returns the choice for a value of SOFTWARE, which may be empty. Throws for a value that cannot work. */
export async function chooseSoftware(given: string): Promise<Choice> {
  const hasConda = (await run(['micromamba', '--version']).catch(() => null)) !== null;
  if (given === '') {
    const why = `micromamba is ${hasConda ? '' : 'not '}installed`;
    return { software: hasConda ? 'conda' : 'releases', why, mayCompile: true };
  }
  const software = softwares.find((one) => one === given);
  if (software === undefined) throw new Error(`SOFTWARE=${given} is unknown; choose one of ${softwares.join(', ')}.`);
  if (software === 'conda' && !hasConda) throw new Error('SOFTWARE=conda needs micromamba, which is not on the PATH.');
  return { software, why: `of SOFTWARE=${software}`, mayCompile: false };
}

export function describeChoice({ software, why, mayCompile }: Choice): string {
  const others = mayCompile ? ` (SOFTWARE=${softwares.join('|')} chooses)` : '';
  return `Kubernetes ${versionsOf(software).current}, ${ORIGINS[software]}, because ${why}${others}`;
}

/** Gets the chosen software with `take`, and falls back to a build where that is allowed. */
export async function orCompiled<T>(
  choice: Choice,
  say: (line: string) => void,
  take: (software: Software) => Promise<T>,
): Promise<T> {
  try {
    return await take(choice.software);
  } catch (error) {
    if (!choice.mayCompile || error instanceof Interrupted) throw error;
    say(describeError(error));
    say(describeChoice({ software: 'source', why: 'that download failed', mayCompile: false }));
    return take('source');
  }
}

/** Downloads Kubernetes' binaries into the cache, unless they are to be compiled. */
export async function fetchKubernetes(software: Software): Promise<Software> {
  const goPrograms = clusterRecipe.goPrograms.filter(({ module }) => module === 'kubernetes');
  const recipe = { ...clusterRecipe, goPrograms, debianPrograms: [], images: [] };
  if (software !== 'source') await ensurePrograms(recipe, { software, release: versionsOf(software).current });
  return software;
}
