import { DEFAULT_VERSION, minors } from '../../src/model/kubernetes/minors.ts';
import { compareVersions, minorOf, parseVersion } from '../../src/model/version.ts';

const PREVIOUS_VERSION =
  minors.find(({ release }) => minorOf(release) === minorOf(DEFAULT_VERSION) - 1)?.release ?? DEFAULT_VERSION;

export const USAGE = `Creates a cluster from the file that keelson init writes. Then backs it up, upgrades, restores and resets it, and prints a report.
Use only throw-away machines. One machine is enough, and it may be this computer.

  make prove ARGS='--control-plane cp-0=10.0.0.11 --worker worker-0=10.0.0.12 --user ubuntu'

  --yes                          do not ask before the machines are touched
  --kubernetes-version VERSION   the version of the new cluster (default: ${PREVIOUS_VERSION})
  --upgrade-to VERSION           the version after the upgrade (default: ${DEFAULT_VERSION})
  --suggested                    switch on the lines that init suggests; the control planes must mount the directory for backups
  --settings FILE                YAML to merge into cluster.yaml; {minor} in it stands for the minor version, such as 1.${minorOf(DEFAULT_VERSION)}
  --directory DIR                a new directory for cluster.yaml, the vault, backups and report.md (default: a temporary one)
  --resume DIR                   go on with the stage that has failed; takes no other flag but --yes

All other flags go to keelson init, such as --pod-network calico, which needs helm. Exit code 0 means that all stages have passed, 1 that one has failed, and 2 that no machine was touched.`;

export interface Arguments {
  readonly help: boolean;
  readonly yes: boolean;
  readonly suggested: boolean;
  readonly versions: readonly [first: string, second: string];
  readonly settings: string | undefined;
  readonly directory: string | undefined;
  readonly resume: string | undefined;
  readonly initFlags: readonly string[];
}

const SWITCHES = ['--help', '-h', '--yes', '-y', '--suggested'];
const WITH_VALUE = ['--kubernetes-version', '--upgrade-to', '--settings', '--directory', '--resume'];
/** These flags would make init write another file than a new cluster.yaml with suggested lines. */
const REFUSED = ['--file', '-f', '--kind', '--from', '--full'];

/** Reads the command line. Throws an error that says what is wrong with it. */
export function readArguments(args: readonly string[]): Arguments {
  const own = new Map<string, string>();
  const initFlags: string[] = [];
  const words = args.flatMap((word) => /^(--[a-z-]+)=(.*)$/s.exec(word)?.slice(1) ?? word).values();
  for (const word of words) {
    if (REFUSED.includes(word)) throw new Error(`${word} is not possible in a proof.`);
    if (SWITCHES.includes(word)) own.set(word, '');
    else if (WITH_VALUE.includes(word)) {
      const { value = '' } = words.next();
      if (value === '' || value.startsWith('-')) throw new Error(`${word} needs a value.`);
      own.set(word, value);
    } else initFlags.push(word);
  }
  const other = [...own.keys(), ...initFlags].find((flag) => !['--resume', '--yes', '-y'].includes(flag));
  if (own.has('--resume') && other !== undefined) throw new Error(`--resume does not go together with ${other}.`);
  const help = own.has('--help') || own.has('-h');
  if (!help && !own.has('--resume') && !initFlags.includes('--control-plane'))
    throw new Error('A proof needs a machine: --control-plane ADDRESS.');
  return {
    help,
    yes: own.has('--yes') || own.has('-y'),
    suggested: own.has('--suggested'),
    versions: versionsOf(
      own.get('--kubernetes-version') ?? PREVIOUS_VERSION,
      own.get('--upgrade-to') ?? DEFAULT_VERSION,
    ),
    settings: own.get('--settings'),
    directory: own.get('--directory'),
    resume: own.get('--resume'),
    initFlags,
  };
}

function versionsOf(first: string, second: string): Arguments['versions'] {
  const wrong = [first, second].find((version) => !version.startsWith('v') || parseVersion(version) === null);
  if (wrong !== undefined) throw new Error(`"${wrong}" is no version like ${DEFAULT_VERSION}.`);
  if (compareVersions(first, second) >= 0)
    throw new Error(`${first} cannot be upgraded to ${second}: name a later version with --upgrade-to.`);
  return [first, second];
}
