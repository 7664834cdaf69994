import * as z from 'zod';
import type { ReleaseName } from '../desired/pod-network.ts';
import { KeelsonError } from '../model/errors.ts';
import { parseJson } from '../model/fields.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { KubeApi, KubeCall } from '../ports/kube-api.ts';
import { refOf } from './kube-refs.ts';

// Once helm has confused TCP and UDP, neither the objects nor the release tell the right ports: the node ports are gone. So a ConfigMap holds them from before
// helm runs until keelson has corrected them.

const portsByOwner = z.record(z.string(), z.array(z.record(z.string(), z.unknown())).readonly());

const correctionsSchema = z.object({
  /** The number of the revision that helm is about to make. */
  revision: z.int(),
  objects: z.array(
    z.object({
      object: z.object({
        apiVersion: z.string(),
        kind: z.string(),
        metadata: z.object({ name: z.string(), namespace: z.string().exactOptional() }),
      }),
      /** The port numbers that helm gets wrong. */
      numbers: z.array(z.string()).readonly(),
      before: portsByOwner,
      planned: portsByOwner,
    }),
  ),
});

export type PortCorrections = z.infer<typeof correctionsSchema>;
export type PortCorrection = PortCorrections['objects'][number];

/** Returns the ConfigMap of a release. */
export function correctionsRecord({ name, namespace }: ReleaseName, corrections?: PortCorrections): KubeObject {
  const data = corrections === undefined ? {} : { data: { corrections: JSON.stringify(corrections) } };
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: `keelson-ports.${name}`, namespace }, ...data };
}

/** Returns the corrections that a run has recorded and not finished. */
export async function readCorrections(
  release: ReleaseName,
  kube: KubeApi,
  call: KubeCall,
): Promise<PortCorrections | undefined> {
  const ref = refOf(correctionsRecord(release));
  const got = await kube.get(call, ref);
  if (got.is === 'absent') return undefined;
  if (got.is !== 'ok')
    throw new KeelsonError('kube.refused', `the ConfigMap ${ref.name} cannot be read: ${got.message}`, {
      host: call.on,
    });
  return correctionsSchema.safeParse(parseJson(String(Object(got.object.data).corrections))).data;
}
