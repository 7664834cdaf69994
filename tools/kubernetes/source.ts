import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { minorOf } from '../../src/model/version.ts';

// Each function reads one kind of fact from the directory of the Go module k8s.io/kubernetes.

interface Gate {
  name: string;
  versionedSpecs: { default: boolean; lockToDefault: boolean; preRelease: string; version: string }[];
}

/** Returns the feature gates from the list that Kubernetes' linter keeps. That list has moved in 1.33, and 1.31 has only Go source. */
function listedGates(module: string, release: string): Gate[] {
  if (minorOf(release) > 32)
    return parse(read(module, 'test/compatibility_lifecycle/reference/versioned_feature_list.yaml'));
  if (minorOf(release) === 32)
    return parse(read(module, 'test/featuregates_linter/test_data/versioned_feature_list.yaml'));
  const lines = read(module, 'pkg/features/kube_features.go').matchAll(/^\t(?:\w+\.)?(\w+): \{(Default: .*)\}/gm);
  return [...lines].map(([, name = '', spec = '']) => ({
    name,
    versionedSpecs: [
      {
        default: spec.startsWith('Default: true'),
        lockToDefault: spec.includes('LockToDefault: true'),
        preRelease: /PreRelease: featuregate\.(\w+)/.exec(spec)?.[1] ?? '',
        version: '1.0',
      },
    ],
  }));
}

export function gatesOf(module: string, release: string) {
  const all = listedGates(module, release);
  const where = (holds: (spec: Gate['versionedSpecs'][number]) => boolean) =>
    all.flatMap(({ name, versionedSpecs }) => {
      const spec = versionedSpecs.findLast(({ version }) => minorOf(`${version}.0`) <= minorOf(release));
      return spec !== undefined && holds(spec) ? [name] : [];
    });
  return {
    gates: all.map(({ name }) => name),
    lockedOn: where((spec) => spec.lockToDefault && spec.default),
    lockedOff: where((spec) => spec.lockToDefault && !spec.default),
    alphaGates: where(({ preRelease }) => preRelease === 'Alpha'),
  };
}

export function kubeadmGatesOf(module: string): string[] {
  const list = first(read(module, 'cmd/kubeadm/app/features/features.go'), /^var InitFeatureGates = (.*?)^}/ms);
  return every(list, /^\t(\w+):/gm);
}

export function etcdOf(module: string): string {
  return first(read(module, 'cmd/kubeadm/app/constants/constants.go'), /DefaultEtcdVersion = "v?([\d.]+)/);
}

/** kubeadm lists the targets by the names of their constants. */
export function patchTargetsOf(module: string): string[] {
  const patches = read(module, 'cmd/kubeadm/app/util/patches/patches.go');
  const constants = patches + read(module, 'cmd/kubeadm/app/constants/constants.go');
  return every(first(patches, /knownTargets = \[\]string{(.*?)}/s), /(\w+),/g).map((name) =>
    first(constants, new RegExp(`^\\t${name}\\s*= "(.+)"`, 'm')),
  );
}

/** Returns the top-level fields of a type, such as `kubelet_config_v1beta1_KubeletConfiguration`. */
export function fieldsOf(module: string, type: string): string[] {
  const all = read(module, 'pkg/generated/openapi/zz_generated.openapi.go');
  const schema = first(all, new RegExp(`^func schema_k8sio_${type}\\((.*?)^}`, 'ms'));
  return every(schema, /^\t{5}"(\w+)": {/gm).filter((name) => name !== 'kind' && name !== 'apiVersion');
}

export function servedApisOf(module: string): string[] {
  return readdirSync(join(module, 'api/openapi-spec/v3')).flatMap((file) => {
    const [, group, version] = /^apis__(.+)__(\w+)_openapi\.json$/.exec(file) ?? [];
    return version === undefined ? [] : [`${group}/${version}`];
  });
}

/** Returns the API versions that the API server registers. It serves some of them no longer. */
export function knownApisOf(module: string): string[] {
  const registered = readdirSync(join(module, 'pkg/apis')).flatMap((name) => {
    const install = `pkg/apis/${name}/install/install.go`;
    if (name === 'core' || !existsSync(join(module, install))) return [];
    const group = first(read(module, `pkg/apis/${name}/register.go`), /GroupName = "(.+)"/);
    const versions = every(read(module, install), new RegExp(`"k8s.io/kubernetes/pkg/apis/${name}/(v\\w+)"`, 'g'));
    return versions.map((version) => `${group}/${version}`);
  });
  return [...registered, ...servedApisOf(module)];
}

/** Returns the sections "Urgent Upgrade Notes" of the changelog, which only a person can turn into checks. */
export function urgentNotesOf(module: string, release: string): string {
  const file = `CHANGELOG/CHANGELOG-1.${minorOf(release)}.md`;
  if (!existsSync(join(module, file))) return `The module has no ${file}.`;
  return [...new Set(read(module, file).match(/^## Urgent Upgrade Notes.*?(?=^ ?## )/gms))].join('');
}

function read(module: string, file: string): string {
  return readFileSync(join(module, file), 'utf8');
}

function first(text: string, pattern: RegExp): string {
  const found = pattern.exec(text)?.[1];
  if (found === undefined) throw new Error(`Kubernetes’ source has changed its form: nothing matches ${pattern}`);
  return found;
}

function every(text: string, pattern: RegExp): string[] {
  first(text, new RegExp(pattern));
  return [...text.matchAll(pattern)].map(([, name = '']) => name);
}
