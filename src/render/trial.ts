import { minorOf } from '../model/version.ts';
import { editManifest } from './edit-manifest.ts';
import { manifestImage } from './manifest.ts';

// kubeadm gives a component the image of the cluster's own version. So keelson names a trial in a comment of the kubeadm configuration, and changes the
// manifests that kubeadm generates. kubeadm's ConfigMap, kubelets and etcd know nothing of it.

/** The annotation of a static pod in a trial. Its value is the version that the cluster still has. A user's own `--emulated-version` comes without it. */
const EMULATES = 'keelson.dev/emulates';

/** Matches the version in an image's tag, and the rest of the name. */
const TAGGED = /:(v\d+\.\d+\.\d+)([^:/@]*)(?:@sha256:\w+)?$/;

/** The binaries of the version `to` behave as those of `from`. */
export interface Trial {
  from: string;
  to: string;
}

/** Appends a comment, `#trial FROM TO`, to a kubeadm configuration. */
export function withTrial(config: string, trial: Trial | undefined): string {
  return trial === undefined ? config : `${config}#trial ${trial.from} ${trial.to}\n`;
}

/** Gives `manifest` the image and the flag of the trial that `config` names. kubeadm has generated `manifest` from `config`. */
export function inTrial(manifest: string, pod: string, config: string): string {
  const [, from, to] = /^#trial (\S+) (\S+)$/m.exec(config) ?? [];
  if (from === undefined || to === undefined) return manifest;
  return editManifest(manifest, pod, (command, container, document) => {
    container.set('image', withVersion(String(container.get('image')), to));
    command.add(`--emulated-version=1.${minorOf(from)}`);
    document.setIn(['metadata', 'annotations', EMULATES], from);
  });
}

/** Returns the image with another version in its tag, and without the digest of the former one. An image whose tag has no version stays as it is. */
export function withVersion(image: string, version: string): string {
  return image.replace(TAGGED, `:${version}$2`);
}

/** Returns the trial in which a component runs; undefined if there is none. */
export function trialIn(manifest: string | undefined): Trial | undefined {
  if (manifest?.includes(EMULATES) !== true) return undefined;
  const from = /keelson\.dev\/emulates"?: *["']?(v\d+\.\d+\.\d+)/.exec(manifest)?.[1];
  const to = TAGGED.exec(manifestImage(manifest) ?? '')?.[1];
  return from === undefined || to === undefined ? undefined : { from, to };
}
