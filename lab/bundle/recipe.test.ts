import { expect, test } from 'vitest';
import { componentVersions } from '../../src/model/components.ts';
import { clusterRecipe } from './cluster-recipe.ts';
import { imageContent } from './image-content.ts';
import {
  etcdRecipe,
  imageReference,
  moduleVersionOfReference,
  parseImageList,
  type Recipe,
  versionOfReference,
} from './recipe.ts';

// The output of kubeadm v1.36.3. The line without an image name is one of its warnings.
const printed = `W1121 13:24:01.000000    4242 version.go:108] could not fetch a version
registry.k8s.io/kube-apiserver:v1.36.3
registry.k8s.io/coredns/coredns:v1.14.2
registry.k8s.io/pause:3.10.2
registry.k8s.io/etcd:3.6.8-0
`;

test('the lab runs the minor version of containerd that keelson bundle create takes', () => {
  const minor = (version: string) => version.replace(/\.\d+$/, '');
  expect(minor(etcdRecipe.goModules.containerd.version)).toBe(minor(componentVersions.containerd));
});

test('image names come from what kubeadm prints', () => {
  const references = parseImageList(printed);
  expect([...references.keys()]).toEqual(['kube-apiserver', 'coredns', 'pause', 'etcd']);
  expect(imageReference(references, 'etcd')).toBe('registry.k8s.io/etcd:3.6.8-0');
  expect(() => imageReference(references, 'kube-proxy')).toThrow('kubeadm names no image "kube-proxy"');
  expect(imageReference(references, 'flannel', 'example.org/flannel:v1.0.0')).toBe('example.org/flannel:v1.0.0');
});

test.each([
  ['registry.k8s.io/etcd:3.6.8-0', '3.6.8'],
  ['registry.k8s.io/pause:3.10.2', '3.10.2'],
  ['registry.k8s.io/coredns/coredns:v1.14.2', '1.14.2'],
])('%s is version %s', (reference, version) => {
  expect(versionOfReference(reference)).toBe(version);
});

test('a tag that is no version is refused', () => {
  expect(() => versionOfReference('registry.k8s.io/etcd:latest')).toThrow('no version as its tag');
});

test('an etcd that was published is built as itself, one that was not by its stand-in', () => {
  expect(moduleVersionOfReference('registry.k8s.io/etcd:3.6.8-0')).toBe('v3.6.8');
  expect(moduleVersionOfReference('registry.k8s.io/etcd:3.6.6-0')).toBe('v3.6.5');
});

const recipes: readonly [string, Recipe][] = [
  ['etcd', etcdRecipe],
  ['cluster', clusterRecipe],
];

test.each(recipes)('the tables of %s fit together: all are needed, and no two share a name or a place', (_, recipe) => {
  const { goModules, goPrograms, debianPrograms, images } = recipe;
  const inImages = images.flatMap((image) => Object.values(image.programs));
  const rows = [...goPrograms, ...debianPrograms];
  const names = rows.map((row) => row.name);
  expect(new Set(names).size).toBe(names.length);
  expect(inImages.filter((name) => name !== 'pause' && !names.includes(name))).toEqual([]);
  expect(rows.filter((row) => row.install === undefined && !inImages.includes(row.name))).toEqual([]);
  const places = rows.flatMap((row) => row.install ?? []);
  expect(new Set(places).size).toBe(places.length);
  expect(places.filter((place) => !/^\/(usr\/local\/s?bin|opt\/cni\/bin)\/[a-z0-9-]+$/.test(place))).toEqual([]);
  expect(new Set(goPrograms.map((row) => row.module))).toEqual(new Set(Object.keys(goModules)));
  expect(new Set(images.map((image) => image.name)).size).toBe(images.length);
});

test('what an etcd bundle has, a cluster bundle has too, from the same builds', () => {
  expect(clusterRecipe.goModules).toMatchObject(etcdRecipe.goModules);
  for (const table of ['goPrograms', 'debianPrograms', 'images'] as const) {
    expect(clusterRecipe[table]).toEqual(expect.arrayContaining([...etcdRecipe[table]]));
  }
});

test('each link of an image leads to a program of the same image', () => {
  for (const { base } of clusterRecipe.images) {
    const targets = Object.values(base?.links ?? {});
    expect(targets.filter((target) => !base?.programs.includes(target))).toEqual([]);
  }
});

function filesOf(name: string, reference: string): readonly string[] {
  const recipe = clusterRecipe.images.find((image) => image.name === name);
  if (recipe === undefined) throw new Error(`no recipe for ${name}`);
  const { programs, base } = imageContent(recipe, reference);
  return [...programs.map(({ path }) => path), ...(base?.programs ?? []), ...Object.keys(base?.links ?? {})];
}

test.each([
  ['3.5.15-0', false],
  ['3.5.21-0', false],
  ['3.5.24-0', true],
  ['v3.5.21', true],
  ['3.6.4-0', false],
  ['3.6.5-0', true],
  ['3.7.0-0', true],
])('the image etcd:%s has etcdutl only if upstream’s has: %s', (tag, has) => {
  const files = filesOf('etcd', `registry.k8s.io/etcd:${tag}`);
  expect(files).toContain('/usr/local/bin/etcdctl');
  expect(files.includes('/usr/local/bin/etcdutl')).toBe(has);
});

test('kube-proxy has ipset for IPVS, and flannel gets no tool that its real image lacks', () => {
  expect(filesOf('kube-proxy', 'registry.k8s.io/kube-proxy:v1.34.3')).toContain('/usr/sbin/ipset');
  const ofFlannel = filesOf('flannel', 'ghcr.io/flannel-io/flannel:v0.26.7');
  expect(ofFlannel).toContain('/usr/sbin/iptables');
  expect(ofFlannel.filter((path) => /ipset|conntrack/.test(path))).toEqual([]);
});
