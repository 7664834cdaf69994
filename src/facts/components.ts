import { type Component, staticPodComponents } from '../desired/components.ts';
import type { Answer } from '../ports/answer.ts';
import type { ReadCommand } from '../ports/command.ts';
import { SAME_KUBEADM } from '../ports/commands/etcd/etcd.ts';
import { componentManifests } from '../ports/commands/kubeadm/components.ts';
import { NOT_INSTALLED } from '../ports/commands/machine.ts';
import { withoutOmitted } from '../render/omitted-flags.ts';
import { inTrial } from '../render/trial.ts';
import { defineProbe, lines, only, UnreadableFact } from './probe.ts';
import type { ComponentsFact } from './types.ts';
import { type MadeComponents, nothingRemembered } from './version-cache.ts';

/** Reads the manifests that kubeadm generates for the components of a control plane. On other machines the probe runs no command. */
export const componentsProbe = defineProbe<ComponentsFact | null>({
  commands: (desired, on, known = nothingRemembered) => {
    const config = desired.controlPlanes.get(on);
    return config === undefined ? [] : [askComponents(config, known.components)];
  },
  parse: (results, desired, on, _trip, known = nothingRemembered) => {
    const config = desired.controlPlanes.get(on);
    return config === undefined ? null : componentsOf(only(results), config, known.components);
  },
});

/**
 * Returns the command that generates the manifests with the machine's kubeadm. Cached manifests in `known` are reused if the same kubeadm binary generated them
 * from the same configuration.
 */
export function askComponents(config: string, known: readonly MadeComponents[]): ReadCommand {
  return componentManifests(config, known.find((made) => made.config === config)?.stamp);
}

/** Parses the answer to {@link askComponents}. */
export function componentsOf(result: Answer, config: string, known: readonly MadeComponents[]): ComponentsFact {
  const same = known.find((made) => made.config === config);
  if (result.exitCode === 0)
    return { is: 'made', texts: textsOf(result.stdout, config), config, stamp: result.stderr.trim() };
  if (result.exitCode === SAME_KUBEADM && same !== undefined) return same;
  if (result.exitCode === NOT_INSTALLED) return { is: 'no-kubeadm' };
  return { is: 'failed', output: result.stderr };
}

function textsOf(output: string, config: string): Readonly<Record<Component, string>> {
  const texts = new Map(
    lines(output).map((line) => {
      const at = line.indexOf('|');
      return [line.slice(0, at), decoded(line.slice(at + 1))] as const;
    }),
  );
  const textOf = (name: Component): string => {
    const text = texts.get(name);
    if (text === undefined) throw new UnreadableFact(`kubeadm has made no manifest of ${name}`);
    return inTrial(withoutOmitted(text, name, config), name, config);
  };
  return Object.fromEntries(staticPodComponents.map((name) => [name, textOf(name)])) as Record<Component, string>;
}

function decoded(base64: string): string {
  return new TextDecoder().decode(Uint8Array.from(atob(base64), (c) => c.charCodeAt(0)));
}
