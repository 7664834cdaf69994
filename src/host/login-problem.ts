import { existsSync } from 'node:fs';
import { homedir, userInfo } from 'node:os';
import { identityFileProblem } from './identity-file.ts';
import { runProgram } from './run-program.ts';
import { expandHome } from './ssh-target.ts';

/** The message for a login that timed out while the SSH agent waited for the user to confirm the use of a key. */
export const NOT_SIGNED = 'Authentication failed: the agent did not sign in time';

export interface LoginProblem {
  text: string;
  action: string;
}

const CONFIRM =
  'Confirm the use of the key where the agent asks for it, or unlock the agent. ssh-add -L lists its keys.';
const NAME_THE_KEY =
  'Set spec.ssh.identityFile in cluster.yaml to the right key. If the key is in an agent or on a smart card, name its public key file.';
const CORRECT = 'Correct spec.ssh.identityFile in cluster.yaml, or put the key there with mode 600.';

/**
 * Looks on this computer for the cause of a refused login, because ssh silently ignores keys that it cannot use. Returns null when no cause is found here.
 * `said` is ssh's output, and `ssh` has the program and arguments of the login.
 */
export async function loginProblem(
  said: string,
  identityFile: string | undefined,
  ssh: { program: string; args: readonly string[] },
): Promise<LoginProblem | null> {
  if (said.includes(NOT_SIGNED)) return { text: 'the SSH agent got no confirmation to use the key', action: CONFIRM };
  if (/agent refused operation/.test(said)) return { text: 'the agent has refused to use the key', action: CONFIRM };
  // sshd counts each key that ssh offers, and closes the connection after six keys.
  if (/Too many authentication failures/.test(said))
    return { text: 'ssh has offered too many keys before the right one', action: NAME_THE_KEY };
  if (identityFile !== undefined) {
    const text = await identityFileProblem(expandHome(identityFile));
    return text === null ? expiredCertificate(expandHome(identityFile)) : { text, action: CORRECT };
  }
  if ((await runProgram('ssh-add', ['-l'])).code === 0) return null;
  return usualKeysProblem(ssh);
}

/** Checks the keys that ssh uses without an option: its default keys, and those in the user's configuration. */
async function usualKeysProblem({ program, args }: { program: string; args: readonly string[] }) {
  const { printed } = await runProgram(program, ['-G', ...args]);
  // ssh takes the home directory from /etc/passwd, not from HOME.
  const home = homeOfUser();
  const files = [...printed.matchAll(/^identityfile (.+)$/gm)]
    .map(([, path = '']) => path.replace(/^~(?=\/)/, home))
    .filter((path) => existsSync(path));
  const problems = await Promise.all(files.map(identityFileProblem));
  if (problems.includes(null))
    return (await Promise.all(files.map(expiredCertificate))).find((one) => one !== null) ?? null;
  const [text] = problems;
  if (text !== undefined && text !== null)
    return { text, action: 'Fix the key, or name another one in spec.ssh.identityFile.' };
  const other = homedir();
  if (other === home || !existsSync(`${other}/.ssh`)) return null;
  return {
    text: `ssh looks for keys in ${home}/.ssh, as /etc/passwd says, and not in HOME, ${other}`,
    action: 'Name the key in cluster.yaml, as spec.ssh.identityFile: ~/.ssh/KEY. There, ~ means HOME.',
  };
}

/** Returns a problem if the SSH certificate beside this key has expired. ssh-keygen prints the expiry in local time, and `Date` parses it as such. */
async function expiredCertificate(key: string): Promise<LoginProblem | null> {
  const path = `${key.replace(/\.pub$/, '')}-cert.pub`;
  if (!existsSync(path)) return null;
  const end = /^\s*Valid: .*(?:to|before) (\S+)$/m.exec(
    (await runProgram('ssh-keygen', ['-L', '-f', path])).printed,
  )?.[1];
  if (end === undefined || new Date(end).getTime() > Date.now()) return null;
  return { text: `the SSH certificate ${path} expired at ${end}`, action: 'Get a new certificate from your SSH CA.' };
}

function homeOfUser(): string {
  try {
    return userInfo().homedir;
  } catch {
    return homedir();
  }
}
