import { spawnSync } from 'node:child_process';

/**
 * Returns the flags that a program accepts. Its help hides deprecated flags, so the program is asked for each flag of
 * `former` that the help lacks.
 */
export function flagsOf(program: string, former: readonly string[]): string[] {
  const shown = [...said(program, '--help').matchAll(/^ {2}(?:-\w, | {4})--([\w-]+)/gm)].map(([, name = '']) => name);
  if (shown.length === 0) throw new Error(`${program} --help names no flag`);
  const isKnown = (name: string): boolean => !said(program, `--${name}=1`, '--help').includes('unknown flag');
  return [...shown, ...former.filter((name) => !shown.includes(name) && isKnown(name))];
}

function said(program: string, ...argv: readonly string[]): string {
  const { stdout, stderr, error } = spawnSync(program, argv, { encoding: 'utf8', timeout: 120_000 });
  if (error !== undefined) throw error;
  return stdout + stderr;
}
