import { z } from 'zod';
import { said } from '../yaml/problem-text.ts';
import { operatorPath } from './grammar.ts';

/** The add-ons whose manifests keelson has. */
export const addonNames = ['metrics-server', 'node-local-dns', 'node-problem-detector'] as const;
export type AddonName = (typeof addonNames)[number];

/** The address on which each node's DNS cache listens. It is link-local, and so belongs to no network. */
export const LOCAL_DNS = '169.254.20.10';

export function isAddonName(entry: string): entry is AddonName {
  return addonNames.some((name) => name === entry);
}

export const Addons = z
  .array(
    // A path has a slash or a dot, so that a misspelt name is not taken for a file.
    operatorPath.refine((entry) => isAddonName(entry) || /[./]/.test(entry), {
      error: said('is no add-on that keelson knows', `write ${addonNames.join(', ')}, or a path such as ./flux.yaml`),
    }),
  )
  .meta({
    description:
      'What is applied when the cluster works: `metrics-server`, `node-local-dns`, `node-problem-detector`, and files of manifests, relative to this file. Objects that a GitOps program has taken over are left alone.',
    examples: [['metrics-server', './gitops/flux.yaml']],
  });
