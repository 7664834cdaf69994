import * as z from 'zod';
import { withAdvice } from '../yaml/problem-text.ts';
import { ChartEntry } from './chart.ts';
import { dnsLabel, operatorPath } from './grammar.ts';

/** The add-ons whose manifests are built into keelson. */
export const addonNames = ['metrics-server', 'node-local-dns', 'node-problem-detector'] as const;
export type AddonName = (typeof addonNames)[number];

/** The address on which each node's DNS cache listens. It is link-local, and so belongs to no network. */
export const LOCAL_DNS = '169.254.20.10';

export function isAddonName(entry: string): entry is AddonName {
  return addonNames.some((name) => name === entry);
}

const FileInNamespace = z.strictObject({
  file: operatorPath
    .refine((path) => !isAddonName(path), { error: withAdvice('is no file', 'write the name of the add-on alone') })
    .meta({ description: 'A file of manifests, relative to this file.', examples: ['./argocd/install.yaml'] }),
  namespace: dnsLabel.meta({
    description: 'Namespace of the objects that state none, as with `kubectl apply -n`.',
    examples: ['argocd'],
  }),
});

export const Addons = z
  .array(
    z.union(
      [
        // A path must contain a slash or a dot, so that a misspelt add-on name is not taken for a file.
        operatorPath.refine((entry) => isAddonName(entry) || /[./]/.test(entry), {
          error: withAdvice(
            'is no add-on that keelson knows',
            `write ${addonNames.join(', ')}, or a path such as ./flux.yaml`,
          ),
        }),
        FileInNamespace,
        ChartEntry,
      ],
      {
        error: withAdvice(
          'is not a valid add-on',
          'write a name, a path, { file: PATH, namespace: NAME } or { chart: PATH, name: NAME, namespace: NAME }',
        ),
      },
    ),
  )
  .meta({
    description:
      'Add-ons that are applied once the cluster is up: `metrics-server`, `node-local-dns`, `node-problem-detector`, files of manifests, relative to this file, and Helm charts. `{ file, namespace }` gives a namespace to the objects that state none. `{ chart, repo, version, name, namespace, values }` has the same fields as a chart in `spec.network.cni`. Objects that a GitOps tool has taken over are left alone.',
    examples: [['metrics-server', './gitops/flux.yaml']],
  });

/** Returns the name or the path of each entry of `spec.addons` that is no chart. */
export function addonEntries(addons: Readonly<z.output<typeof Addons>> = []): readonly string[] {
  return addons.flatMap((entry) => (typeof entry === 'string' ? entry : 'file' in entry ? entry.file : []));
}
