import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { writeDigested } from '../../src/files/digest.ts';
import { tarBytes } from '../../src/files/tar.ts';
import { newFlannel } from '../../src/model/components.ts';
import { stopImages } from '../../src/operations/bundle/images.ts';
import { type Architecture, type BundleContent, releasesFor } from '../../src/operations/bundle/releases.ts';
import { publishImage, publishRelease } from './publish.ts';

export const version = 'v1.36.3';

/** What kubeadm of this version names. */
export const imagesOf = (kubernetes: string): string[] => [
  `registry.k8s.io/kube-apiserver:${kubernetes}`,
  `registry.k8s.io/kube-controller-manager:${kubernetes}`,
  `registry.k8s.io/kube-scheduler:${kubernetes}`,
  `registry.k8s.io/kube-proxy:${kubernetes}`,
  'registry.k8s.io/coredns/coredns:v1.14.2',
  'registry.k8s.io/pause:3.10.2',
  'registry.k8s.io/etcd:3.6.8-0',
];
export const kubeadmImages = imagesOf(version);
export const flannelImages = [
  newFlannel.image,
  'ghcr.io/flannel-io/flannel:v0.26.7',
  'docker.io/cloudnativelabs/kube-router:v2.12.1',
];

/** The text of a small program that stands in for a real one. kubeadm is a script that names the images. */
export function smallProgram(name: string, architecture: Architecture, kubernetes = version): string {
  if (name !== 'kubeadm') return `${name} for ${architecture}\n`.repeat(5000);
  const asked = `[ "$*" = "config images list --kubernetes-version ${kubernetes}" ] || exit 1`;
  return `#!/bin/sh\n# for ${architecture}\n${asked}\necho 'W1121 a warning' >&2\nprintf '%s\\n' ${imagesOf(kubernetes).join(' ')}\n`;
}

/** Publishes small binaries and images under the names of the real ones. `folder` is for the work. */
export async function publishSmall(
  { folder, published }: { folder: string; published: string },
  architecture: Architecture = 'amd64',
  content: BundleContent = 'etcd',
  kubernetes = version,
): Promise<void> {
  const programs = join(folder, `programs-${architecture}-${kubernetes}`);
  await mkdir(programs, { recursive: true });
  // The other projects' releases are the same for each version of Kubernetes.
  const releases = releasesFor(kubernetes, architecture, content).filter(
    (release) => kubernetes === version || release.version === kubernetes,
  );
  for (const { name } of releases.flatMap((release) => release.programs))
    await writeFile(join(programs, name), smallProgram(name, architecture, kubernetes));
  for (const release of releases) await publishRelease(published, release, (name) => join(programs, name));
  const layers = ['common', 'own'].map((name) => join(folder, name));
  const images = [
    ...stopImages(kubernetes),
    ...(content === 'etcd' ? imagesOf(kubernetes).slice(-2) : [...imagesOf(kubernetes), ...flannelImages]),
  ];
  for (const reference of images) {
    for (const [n, path] of layers.entries()) {
      const text = n === 0 ? 'in all images' : reference;
      await rm(path, { force: true });
      await writeDigested(path, tarBytes([{ type: 'file', path: 'name', mode: 0o644, content: text }]));
    }
    const config = JSON.stringify({ architecture, reference });
    await publishImage(published, { reference, architecture, config, layers });
  }
}
