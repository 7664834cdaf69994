import { readFileSync } from 'node:fs';
import { parse } from 'yaml';

/** Returns the machines that cluster.yaml lists; null if a test has damaged the file, or keeps the machines in another one. */
function listedIn(configFile: string): readonly string[] | null {
  try {
    return parse(readFileSync(configFile, 'utf8')).spec.hosts.map(({ name }: { name: string }) => name);
  } catch {
    return null;
  }
}

/**
 * Returns a function that adds to a command with `--yes` what a user would add after reading its refusal: it accepts new host keys and the downtime of drains,
 * and names the machines that the test has taken out of cluster.yaml. A command that has one of these flags keeps its own choice.
 */
export function agreeingToAll(configFile: string): (args: readonly string[]) => readonly string[] {
  const known = new Set(listedIn(configFile));
  return (args) => {
    const listed = listedIn(configFile);
    for (const name of listed ?? []) known.add(name);
    if (!args.includes('--yes')) return args;
    const [command] = args;
    const each = (flag: string, names: readonly string[]) =>
      args.includes(flag) ? [] : names.flatMap((name) => [flag, name]);
    const logsIn = command === 'hosts' || (command !== 'init' && args.includes('--ssh-key'));
    if (logsIn) return args.includes('--fingerprint') ? args : [...args, '--accept-new-keys'];
    if (command !== 'apply' && command !== 'reboot') return args;
    const isSameFile = command === 'apply' && listed !== null && !args.includes('-f') && !args.includes('--file');
    const gone = isSameFile ? [...known].filter((name) => !listed.includes(name)) : [];
    return [...args, ...each('--allow-downtime', [...known]), ...each('--remove', gone)];
  };
}
