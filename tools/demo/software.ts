import { join } from 'node:path';
import { goProblem } from '../../lab/bundle/go.ts';
import { cacheDir, ensureBundleWithoutStore, ownArchitecture } from '../../lab/bundle/index.ts';
import { type Software, versionsOf } from '../../lab/bundle/versions.ts';
import { withImagesOfDefaults } from '../../lab/ecosystem/default-images.ts';
import { keelson } from '../lib/keelson.ts';
import { Interrupted } from '../lib/run-command.ts';
import { type Choice, chooseSoftware, fetchKubernetes, orCompiled } from '../lib/software.ts';
import type { Demo } from './demos.ts';

/** Release files have all that a demo needs, except cert-manager. */
export function needsGo(demo: Demo, software: Software): boolean {
  return software !== 'releases' || demo.etcdFile !== undefined;
}

/** Returns the choice for a value of SOFTWARE. Throws if it needs a Go that this computer lacks. */
export async function softwareFor(demo: Demo, given: string): Promise<Choice> {
  const [choice, problem] = await Promise.all([chooseSoftware(given), goProblem()]);
  if (problem === null) return choice;
  if (needsGo(demo, 'releases')) throw new Error(`This demo compiles cert-manager. ${problem}.`);
  if (given === '') return { software: 'releases', why: 'no Go 1.27 or newer is on the PATH', mayCompile: false };
  if (needsGo(demo, choice.software)) throw new Error(`${problem}. SOFTWARE=releases needs no Go.`);
  return choice;
}

/** Makes the demo's bundle, and returns its directory. `args` go to `keelson bundle create`, for mirrors. */
export async function bundleFor(
  root: string,
  demo: Demo,
  choice: Choice,
  { args, progress }: { args: readonly string[]; progress: (line: string) => void },
): Promise<string> {
  const { content } = demo;
  const taken = await orCompiled(choice, progress, async (software) =>
    needsGo(demo, software) ? await fetchKubernetes(software) : { dir: await bundleOfReleases(root, content, args) },
  );
  if (typeof taken !== 'string') return taken.dir;
  const bundle = await ensureBundleWithoutStore({ content, software: taken, withoutUpgrade: true, progress });
  return content === 'cluster' ? withImagesOfDefaults(bundle) : bundle.dir;
}

/** Makes the bundle as a person would. */
async function bundleOfReleases(root: string, content: Demo['content'], args: readonly string[]): Promise<string> {
  const [version, architecture] = [versionsOf('releases').current, ownArchitecture()];
  const folder = join(cacheDir(), 'releases', [version, architecture, content].join('-'));
  const wanted = ['--kubernetes', version, '--arch', architecture, '--content', content];
  const code = await keelson(root, ['bundle', 'create', ...wanted, '--out', folder, ...args]);
  if (code === 0) return folder;
  throw code > 128
    ? new Interrupted('interrupted')
    : new Error(`"keelson bundle create" ended with exit code ${code}.`);
}
