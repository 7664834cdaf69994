import type { Software } from '../lab/bundle/versions.ts';
import { describeError } from '../lab/errors.ts';
import { Interrupted } from './lib/run-command.ts';
import { chooseSoftware, describeChoice, fetchKubernetes, orCompiled } from './lib/software.ts';
import { findLacks } from './test/computer.ts';
import { runParts, whyLeftOut } from './test/parts.ts';
import { recordTime, timesFile } from './test/record.ts';
import { targets } from './test/targets.ts';
import { say } from './test/terminal.ts';

// `make check`, `make test`, `make test-long`, `make test-release`, `make test-matrix` and `make journey`. The last line is `N passed, N failed`.

async function main([target = '', given = '', first = '', second = '']: readonly string[]): Promise<number> {
  const parts = targets[target]?.(first, second);
  if (parts === undefined) throw new Error(`usage: tools/test.ts ${Object.keys(targets).join('|')} [SOFTWARE]`);
  const [lacks, choice] = await Promise.all([findLacks(), chooseSoftware(given)]);
  if (parts.some((part) => part.needs.includes('go') && whyLeftOut(part, lacks) === undefined))
    say(describeChoice(choice));
  let fetched: Promise<Software> | undefined;
  const software = (): Promise<Software> => {
    fetched ??= orCompiled(choice, say, fetchKubernetes);
    return fetched;
  };
  const { passed, failed } = await runParts(parts, { lacks, isCi: Boolean(process.env.CI), software, say });
  recordTime('part', `all of ${target}`, failed === 0 ? 'ok' : 'FAILED', performance.now());
  say(`\n${(performance.now() / 60_000).toFixed(1)} minutes; the times are in ${timesFile}`);
  say(`${passed} passed, ${failed} failed`);
  return failed === 0 && passed > 0 ? 0 : 1;
}

try {
  process.exit(await main(process.argv.slice(2)));
} catch (error) {
  say(error instanceof Interrupted ? '\ninterrupted' : describeError(error));
  process.exit(error instanceof Interrupted ? error.exitCode : 2);
}
