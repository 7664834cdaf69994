import type { DesiredHost } from '../desired/types.ts';
import type { Answer } from '../ports/answer.ts';
import type { ReadCommand } from '../ports/command.ts';
import { etcdDamage, etcdManifest, etcdProcess, SAME_KUBEADM } from '../ports/commands/etcd/etcd.ts';
import { NOT_INSTALLED } from '../ports/commands/machine.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { joinedFlags } from '../render/manifest.ts';
import { withoutOmitted } from '../render/omitted-flags.ts';
import { withPatches } from '../render/patches.ts';
import { defineProbe, lines, UnreadableFact } from './probe.ts';
import type { EtcdProcessFact, ManifestFact, ManifestsFact } from './types.ts';
import { type MadeManifest, nothingRemembered } from './version-cache.ts';

const NO_KUBEADM: ManifestFact = { is: 'no-kubeadm' };

export const manifestsProbe = defineProbe<ManifestsFact>({
  commands: (desired, on, known = nothingRemembered) => {
    const host = desired.hosts.get(on);
    if (host === undefined) return [];
    const running = askManifest(host, 'running', known.manifests);
    // The bootstrap manifest, which has the initial cluster state `new`, is not needed after the bootstrap.
    if (isBootstrapped(desired.cluster.phase)) return [running];
    return [running, askManifest(host, 'founding', known.manifests)];
  },
  parse: ([running, founding], desired, on, _trip, known = nothingRemembered) => {
    const host = desired.hosts.get(on);
    // The machine has no etcd member in the configuration, so no etcd manifest is generated for it.
    if (host === undefined) return { running: NO_KUBEADM, founding: NO_KUBEADM };
    if (running === undefined) throw new UnreadableFact('a command that reads files on the machine returned no result');
    return {
      running: manifestOf(running, host, 'running', known.manifests),
      founding: founding === undefined ? NO_KUBEADM : manifestOf(founding, host, 'founding', known.manifests),
    };
  },
});

/** The kubeadm configuration and the patches from which etcd's static pod manifest is generated. */
type Source = Pick<DesiredHost, 'kubeadmConfig' | 'patches'>;
type Phase = keyof DesiredHost['kubeadmConfig'];

/**
 * Returns the command that generates etcd's manifest with the machine's kubeadm. A cached manifest in `known` is reused if the same kubeadm binary generated it
 * from the same configuration.
 */
export function askManifest(host: Source, phase: Phase, known: readonly MadeManifest[]): ReadCommand {
  const config = configOf(host, phase);
  return etcdManifest(config, known.find((made) => made.config === config)?.stamp);
}

function configOf({ kubeadmConfig, patches }: Source, phase: Phase): string {
  return withPatches(kubeadmConfig[phase], patches);
}

/** Parses the answer to {@link askManifest}. */
export function manifestOf(result: Answer, host: Source, phase: Phase, known: readonly MadeManifest[]): ManifestFact {
  const config = configOf(host, phase);
  const same = known.find((made) => made.config === config);
  if (result.exitCode === 0)
    return {
      is: 'made',
      text: withoutOmitted(result.stdout, 'etcd', config),
      by: 'host',
      config,
      stamp: result.stderr.trim(),
    };
  if (result.exitCode === SAME_KUBEADM && same !== undefined) return same;
  if (result.exitCode === NOT_INSTALLED) return NO_KUBEADM;
  return { is: 'failed', output: result.stderr };
}

export const etcdProcessProbe = defineProbe<EtcdProcessFact>({
  commands: (desired) => [etcdProcess(desired.config.spec.etcd.dataDir), etcdDamage(desired.config.spec.etcd.dataDir)],
  parse: ([process, words], desired) => {
    if (process === undefined || words === undefined) throw new UnreadableFact('no result');
    const directories = [desired.config.spec.etcd.dataDir, desired.formerDataDir].map((path) => `--data-dir=${path}`);
    for (const line of lines(process.stdout)) {
      const [pid = '', base64 = '', cgroups = '', ofSystem = '', moved = '', inherits] = line.split('|');
      const argv = joinedFlags(atob(base64).split('\0')).filter((arg) => arg !== '');
      const isService = inherits !== undefined && desired.cluster.adoptedAt !== undefined;
      if (!isService && !directories.some((directory) => argv.includes(directory))) continue;
      const podsIn = podsCgroupOf(atob(cgroups), atob(ofSystem));
      return {
        is: 'running',
        pid: Number(pid),
        argv,
        ...(podsIn === null ? {} : { podsIn }),
        ...(moved === '' ? {} : { moved: true }),
      };
    }
    const [damage] = lines(words.stdout);
    return { is: 'absent', ...(damage === undefined ? {} : { damage }) };
  },
});

/**
 * Returns the parent cgroup of all pods of a kubelet; null when the process is not in a pod's cgroup. `own` is the content of /proc/PID/cgroup for the process.
 * `ofSystem` is the same file for PID 1. It is needed because PID 1 is not in the root cgroup when the machine is itself a container.
 */
function podsCgroupOf(own: string, ofSystem: string): string | null {
  for (const line of lines(own)) {
    const [, hierarchy = '', pods = ''] = /^(\d+:[^:]*:)(.*\/[^/]*kubepods(?:\.slice)?)\//.exec(line) ?? [];
    const system = lines(ofSystem).find((other) => other.startsWith(hierarchy));
    if (pods === '' || system === undefined) continue;
    const top = system.slice(hierarchy.length).replace(/\/(?:init\.scope)?$/, '');
    if (pods.startsWith(`${top}/`)) return pods.slice(top.length);
  }
  return null;
}
