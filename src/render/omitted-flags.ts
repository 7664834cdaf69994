import { isMap, isScalar, isSeq, parseDocument } from 'yaml';
import { yaml11 } from '../model/yaml-words.ts';

// kubeadm has no setting that removes one of its default flags from a static pod. So keelson lists the unwanted flags as comments in the kubeadm configuration,
// and deletes these flags from the manifests that kubeadm generates.

/** Appends a comment, `#omit POD FLAG`, to a kubeadm configuration for each flag that a static pod must lack. */
export function withOmissions(config: string, pod: string, flags: readonly string[]): string {
  return config + flags.map((flag) => `#omit ${pod} ${flag}\n`).join('');
}

/** Removes from `manifest` the flags that `config` lists in its `#omit` comments for this pod. kubeadm has generated `manifest` from `config`. */
export function withoutOmitted(manifest: string, pod: string, config: string): string {
  const flags = [...config.matchAll(/^#omit (\S+) (\S+)$/gm)].flatMap(([, of, flag]) =>
    of === pod ? `--${flag}` : [],
  );
  if (flags.length === 0) return manifest;
  const document = parseDocument(manifest, yaml11.change);
  const containers = document.getIn(['spec', 'containers']);
  const own = isSeq(containers) ? containers.items.filter(isMap).find((one) => one.get('name') === pod) : undefined;
  const command = own?.get('command');
  if (!isSeq(command)) return manifest;
  command.items = command.items.filter(
    (word) => !(isScalar(word) && flags.includes(String(word.value).replace(/=.*/s, ''))),
  );
  return document.toString({ lineWidth: 0, indentSeq: false });
}
