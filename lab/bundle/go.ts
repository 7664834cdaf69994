import { tmpdir } from 'node:os';
import { type CommandOptions, run } from './command.ts';

const OLDEST_MINOR = 27;

/** These settings keep the user's own from changing the result; the user still chooses where modules come from. */
const environment = {
  GOOS: 'linux',
  CGO_ENABLED: '0',
  GO111MODULE: 'on',
  GOTOOLCHAIN: 'auto',
  GOWORK: 'off',
  GOEXPERIMENT: '',
  // The linker drops debug information anyway. Without it, and with fewer garbage collections, the compiler needs a sixth less CPU time.
  GOFLAGS: '-mod=mod -trimpath -buildvcs=false -gcflags=all=-dwarf=false',
  GOGC: '400',
  GOMEMLIMIT: '2GiB',
};

/** Returns why this computer cannot compile the lab's programs, or null if it can. */
export async function goProblem(): Promise<string | null> {
  const said = await run(['go', 'version'], { cwd: tmpdir(), env: { GOTOOLCHAIN: 'local' } }).catch(() => '');
  const [, version = 'none', minor = 0] = /\bgo(1\.(\d+)\S*)/.exec(said) ?? [];
  return Number(minor) >= OLDEST_MINOR ? null : `Go 1.${OLDEST_MINOR} or newer is needed, and the PATH has ${version}`;
}

/** Go gives up after one failed download, and has no exit code for that. */
const FAILED_DOWNLOAD =
  /(?:Get|read|reading) "?https?:.*(?:timeout|timed out|reset|EOF|stream error|: (?:429|5\d\d) )/i;
const ATTEMPTS = 4;

/** Runs a Go command, and returns its standard output. The command runs again if a download was interrupted. */
export async function go(args: readonly string[], { cwd = tmpdir(), env }: CommandOptions = {}): Promise<string> {
  const problem = await goProblem();
  if (problem !== null) throw new Error(problem);
  const options = { cwd, env: { ...environment, ...env } };
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await run(['nice', '-n', '5', 'go', ...args], options);
    } catch (error) {
      if (attempt === ATTEMPTS || !FAILED_DOWNLOAD.test((error as Error).message)) throw error;
    }
  }
}
