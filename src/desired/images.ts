import type { KubeManifest } from '../config/fields/kube-manifests.ts';
import { isMap } from '../model/fields.ts';

/** Returns the images of all containers in these manifests, with the names that containerd gives them. Images that an operator chooses later are not found. */
export function imagesIn(manifests: readonly KubeManifest[]): readonly string[] {
  const objects = manifests.map(({ object }) => object).filter(({ kind }) => kind !== 'CustomResourceDefinition');
  return [...new Set(objects.flatMap((object) => containerImages(object)).map(fullName))];
}

function containerImages(value: unknown, key = ''): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => containerImages(item, key));
  if (!isMap(value)) return [];
  if (key === 'containers' || key === 'initContainers') return typeof value.image === 'string' ? [value.image] : [];
  return Object.entries(value).flatMap(([name, field]) => containerImages(field, name));
}

/** Adds the default registry and tag. An image with a digest loses its tag, because the runtime looks for it by the digest alone. */
export function fullName(image: string): string {
  const [, name = image, tag = ':latest', digest] = /^(.+?)(:[\w.-]+)?(@sha256:\w+)?$/.exec(image.trim()) ?? [];
  const withHost = /^(?:[^/]*[.:][^/]*|localhost)\//.test(name) ? name : `docker.io/${name}`;
  return `${withHost.replace(/^docker\.io\/(?=[^/]+$)/, 'docker.io/library/')}${digest ?? tag}`;
}
