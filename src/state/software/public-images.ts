import { defaultImages } from '../../model/components.ts';

const repositoryOf = (reference: string): string => reference.replace(/(?::[^/@]*)?(?:@.*)?$/, '');

const PUBLIC = new Set(Object.values(defaultImages).map(repositoryOf));

/** Whether everybody can pull this image: it is in Kubernetes' own registry, or is one that keelson installs by itself. Any other may be private. */
export function isPublicImage(reference: string): boolean {
  return reference.startsWith('registry.k8s.io/') || PUBLIC.has(repositoryOf(reference));
}
