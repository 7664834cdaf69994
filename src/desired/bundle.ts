import * as z from 'zod';

const sha256 = z.string().regex(/^[0-9a-f]{64}$/);
// A path inside the bundle's directory. The pattern excludes paths that lead out of it.
const relativePath = z.string().regex(/^(?!.*(?:^|\/)\.\.(?:\/|$))[A-Za-z0-9][A-Za-z0-9._/+-]*$/);
const absolutePath = z.string().regex(/^(?:\/(?!\.\.?(?:\/|$))[A-Za-z0-9._+-]+)+$/);

const content = {
  name: z.string(),
  version: z.string(),
  path: relativePath,
  sha256,
  sizeBytes: z.number().int().nonnegative(),
};

/** `bundle.json`: the content of a directory with software for machines without internet. */
export const BundleManifest = z.strictObject({
  apiVersion: z.literal('keelson.dev/v1alpha1'),
  kind: z.literal('Bundle'),
  kubernetesVersion: z.string().regex(/^v\d+\.\d+\.\d+$/),
  architecture: z.enum(['amd64', 'arm64']),
  files: z.array(
    z.strictObject({
      ...content,
      /** The path of the file on a machine. */
      install: absolutePath,
      mode: z.string().regex(/^0?[0-7]{3}$/),
    }),
  ),
  images: z.array(z.strictObject(content)),
});
export type BundleManifest = z.infer<typeof BundleManifest>;

/** The subfolder of a bundle that contains one bundle for each intermediate version of a multi-minor upgrade. */
export const WAY = 'way';
/** The subfolder of a bundle that contains the charts which cluster.yaml names by their address. */
export const CHARTS = 'charts';

export interface Bundle {
  /** The bundle's absolute path on the computer that runs keelson. */
  directory: string;
  manifest: BundleManifest;
}

/** Returns the bundle from which the machines get binaries: the full bundle, or the one that supplies only containerd. Undefined when there is none. */
export function bundleIn(software: { source: string; bundle?: Bundle; runtime?: Bundle }): Bundle | undefined {
  return software.bundle ?? software.runtime;
}

export function isOfRuntime(program: string): boolean {
  return /^(?:containerd|ctr$|runc$)/.test(program);
}

export function programOf(manifest: BundleManifest, name: string): BundleManifest['files'][number] | undefined {
  return manifest.files.find((f) => f.name === name);
}

/** Returns the sandbox image. containerd runs it in each pod to keep the pod's namespaces. */
export function sandboxImageOf(manifest: BundleManifest): string | undefined {
  return manifest.images.find((i) => /(?:^|\/)pause:/.test(i.name))?.name;
}
