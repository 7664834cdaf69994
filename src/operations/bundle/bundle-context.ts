import type { Bundle, BundleManifest } from '../../desired/bundle.ts';
import type { Fetching } from './fetching.ts';
import type { Computer } from './kubeadm-images.ts';
import type { Together } from './parallel.ts';
import type { Architecture, BundleContent } from './releases.ts';

/** The shared context of the functions that add binaries and images to a bundle. */
export interface Making {
  readonly kubernetesVersion: string;
  readonly architecture: Architecture;
  readonly content: BundleContent;
  /** Images that the user has requested, besides those of kubeadm. */
  readonly further: readonly string[];
  /** The bundle's directory. */
  readonly folder: string;
  /** The intact files and images that an earlier run has left in the bundle's directory. */
  readonly kept: Pick<BundleManifest, 'files' | 'images'>;
  /** Other complete bundles. Their files are reused instead of downloaded again. */
  readonly beside: readonly Bundle[];
  readonly fetching: Fetching;
  readonly together: Together;
  readonly computer: Computer;
  readonly onProgress: (progress: BundleProgress) => void;
}

export type BundleProgress =
  /** Reports that work on the next bundle starts. Sent only when bundles for a multi-minor upgrade are requested. */
  | { readonly is: 'bundle'; readonly kubernetesVersion: string }
  | { readonly is: 'begun'; readonly name: string }
  | { readonly is: 'bytes'; readonly bytes: number }
  | { readonly is: 'again'; readonly text: string }
  | { readonly is: 'done'; readonly name: string; readonly version: string; readonly sizeBytes: number };
