import { etcdImageOf } from '../desired/etcd-versions.ts';
import { ETCD_SERVICE, inPki } from '../desired/installers.ts';
import { paths } from '../desired/paths.ts';
import { flagsOn, isLoopback, parseHostPorts, type Seen, type StaticPod, seenIn } from '../facts/survey/cluster.ts';
import { keysBeside } from '../facts/survey/machine.ts';
import type { Survey } from '../facts/survey/types.ts';
import type { Fields } from '../model/fields.ts';
import { minorOf } from '../model/version.ts';
import { parsedFields } from '../render/fields.ts';
import { flagValue } from '../render/flags.ts';
import { flagsIn, manifestCommand, manifestImage, manifestVersion } from '../render/manifest.ts';
import { itemsAt, ownContainer } from './differences.ts';

// When keelson adopts a cluster made by Kubespray or KubeKey, the first `apply` converts it to kubeadm's layout. cluster.yaml must describe the converted
// cluster, so these functions predict the static pod manifests after the conversion.

/** Returns the machines that run etcd as a systemd service which keelson can convert to a static pod. */
export function servicesIn(survey: Survey): readonly Seen[] {
  return seenIn(survey).filter(({ seen }) => seen.etcd?.unit === ETCD_SERVICE);
}

/**
 * Returns the survey with /etc/kubernetes/ssl (Kubespray's certificate directory) replaced by /etc/kubernetes/pki (kubeadm's) in the manifests. This applies
 * only to machines on which the latter is a symbolic link.
 */
export function withPkiPaths(survey: Survey): Survey {
  const machines = survey.machines.map((machine) => {
    const { seen } = machine;
    if (seen.is === 'unknown' || seen.value.files.get(paths.pkiDirectory)?.is !== 'symlink') return machine;
    const manifests = new Map([...seen.value.manifests].map(([path, text]) => [path, inPki(text)]));
    return { ...machine, seen: { ...seen, value: { ...seen.value, manifests } } };
  });
  return { ...survey, machines };
}

/**
 * For an etcd that runs as a systemd service, returns the path of its trusted CA certificate. Also returns the path of the CA's key, if the machine has that
 * key.
 */
export function serviceCaOn({ seen }: Seen): { path: string; key: string | undefined } {
  const path = flagValue(flagsOn(seen, 'etcd'), 'trusted-ca-file') ?? '';
  return { path, key: keysBeside(path).find((file) => seen.files.has(file)) };
}

/**
 * Matches the flags that are dropped when an etcd systemd service is converted to a static pod. Either kubeadm sets its own value for them, or no supported
 * etcd version needs them.
 */
const REPLACED =
  /^(?:name=|(?:peer-)?(?:cert-file|key-file|trusted-ca-file|client-cert-auth)=|proxy=off$|enable-v2=|enable-systemd-notify=|unsupported-arch=|experimental-initial-corrupt-check=|[\w-]*watch-progress-notify-interval=5s$|[^=]*=$)/;
const CLIENT_FLAGS = ['etcd-servers', 'etcd-cafile', 'etcd-certfile', 'etcd-keyfile'];

/**
 * Returns the manifest that `pod` will have after etcd's conversion from a systemd service to a static pod. The conversion affects only etcd and the API
 * server. `running` is the current manifest, and `made` is the manifest that kubeadm generates.
 */
export function converted(survey: Survey, machine: Seen, pod: StaticPod, running: string, made: string): string {
  if (servicesIn(survey).length === 0) return running;
  if (pod === 'etcd') return serviceAsPod(survey, machine, made);
  if (pod !== 'kube-apiserver') return running;
  const given = flagsIn(manifestCommand(made));
  const isKept = ({ name }: Fields): boolean => !/^etcd-certs-\d+$/.test(String(name));
  const flags = CLIENT_FLAGS.map((name) => [name, given.get(name) ?? []] as const);
  return edited(running, flags, (container, spec) => {
    container.volumeMounts = itemsAt(container, ['volumeMounts']).filter(isKept);
    spec.volumes = itemsAt(spec, ['volumes']).filter(isKept);
  });
}

function serviceAsPod({ members }: Survey, { id, seen }: Seen, made: string): string {
  const status = members.find(({ host }) => host === id)?.status;
  const version = status?.is === 'ok' ? status.value.version : '';
  const outside = (urls: string | undefined) =>
    JSON.stringify(parseHostPorts(urls).filter(({ address }) => !isLoopback(address)));
  const listens = outside(flagsIn(manifestCommand(made)).get('listen-client-urls')?.[0]);
  const flags = flagsOn(seen, 'etcd')
    .filter(({ name, value }) => !REPLACED.test(`${name}=${value}`))
    .filter(({ name, value }) => name !== 'listen-client-urls' || outside(value) !== listens)
    // Removes the prefix from `--experimental-watch-progress-…` for etcd 3.6 and later. kubeadm writes the new name, and etcd refuses both names together.
    .map(
      ({ name, value }) =>
        [minorOf(version) > 5 ? name.replace(/^experimental-(?=watch-progress)/, '') : name, [value]] as const,
    );
  return edited(made, flags, (container) => {
    if (manifestVersion(made) !== version) container.image = etcdImageOf(manifestImage(made) ?? '', version);
  });
}

type Writable = Record<string, unknown>;

/**
 * Returns an edited copy of the static pod manifest `text`. Each entry of `flags` sets a flag of the container, and replaces its old values. The callback
 * `change` can then edit the container and the pod's spec.
 */
function edited(
  text: string,
  flags: readonly (readonly [name: string, values: readonly string[]])[],
  change: (container: Writable, spec: Writable) => void,
): string {
  const pod = structuredClone(parsedFields(text) ?? {});
  const container: Writable = ownContainer(pod) ?? {};
  container.args = undefined;
  container.command = [...new Map([...flagsIn(manifestCommand(text)), ...flags])].flatMap(([name, values]) =>
    values.map((value) => (name === '' ? value : `--${name}=${value}`)),
  );
  change(container, pod.spec as Writable);
  return JSON.stringify(pod);
}
