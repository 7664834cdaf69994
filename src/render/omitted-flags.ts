import { isScalar } from 'yaml';
import { editManifest } from './edit-manifest.ts';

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
  return editManifest(manifest, pod, (command) => {
    command.items = command.items.filter(
      (word) => !(isScalar(word) && flags.includes(String(word.value).replace(/=.*/s, ''))),
    );
  });
}
