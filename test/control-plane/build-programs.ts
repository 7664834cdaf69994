import { ensureControlPlanePrograms } from '../../lab/bundle/index.ts';
import { ensureProgram } from '../../lab/ecosystem/programs.ts';

/** Builds the programs before any test starts, so that the build does not count against a test's timeout. */
export async function setup(): Promise<void> {
  await ensureControlPlanePrograms({ progress: (line) => process.stdout.write(`${line}\n`) });
  await ensureProgram('helm');
}
