import { goProblem } from '../../lab/bundle/go.ts';
import { isProgram, missingPrerequisites } from '../../lab/prerequisites.ts';

/** The things that parts of the tests need beyond Node.js. */
export type Need = 'linux' | 'go' | 'machines';

/** The reason for each need that this computer does not meet. */
export type Lacks = Readonly<Partial<Record<Need, string>>>;

/** Finds out which needs this computer does not meet, and installs nothing. */
export async function findLacks(): Promise<Lacks> {
  const lacks: Partial<Record<Need, string>> = {};
  if (process.platform !== 'linux') lacks.linux = `They need Linux, and this is ${process.platform}.`;
  const go = await goProblem();
  if (go !== null) lacks.go = `${go}.`;
  const missing = await missingPrerequisites();
  // Missing packages are no obstacle where apt installs them later.
  const obstacle = missing.find(({ code }) => code !== 'lab-missing-packages' || !isProgram('apt-get'));
  if (obstacle !== undefined) lacks.machines = `${obstacle.what} ${obstacle.fix}`;
  return lacks;
}
