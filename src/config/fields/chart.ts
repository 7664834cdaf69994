import * as z from 'zod';
import { withAdvice } from '../yaml/problem-text.ts';
import { dnsLabel, operatorPath } from './grammar.ts';

/** Matches the URL of a remote Helm chart. A URL with a password does not match, because plans and backups show cluster.yaml and would reveal the password. */
const ADDRESS = /^(?:oci|https?):\/\/[\w.:[\]-]+\/[\w./+~%-]+$/;
const REPOSITORY = /^https?:\/\/[\w[][\w.:[\]-]*(?:\/(?![.+-])(?:[\w.+~-]|%[\dA-Fa-f]{2})+)*\/?$/;

export function isRemoteChart({ chart, repo }: { chart: string; repo?: string | undefined }): boolean {
  return repo !== undefined || ADDRESS.test(chart);
}

/** An entry of `spec.addons`, or a pod network, that helm installs. */
export const ChartEntry = z.strictObject({
  chart: z
    .string()
    .refine((chart) => ADDRESS.test(chart) || (!chart.includes('://') && operatorPath.safeParse(chart).success), {
      error: withAdvice(
        'is no chart',
        'write the path of a directory or a .tgz file, the URL of a .tgz file, or oci://HOST/NAME',
      ),
    })
    .meta({
      description:
        'A Helm chart: its name in `repo`, a directory or a .tgz file relative to this file, the URL of a .tgz file, or `oci://HOST/NAME` with `version`.',
      examples: ['./charts/cilium-1.20.5.tgz'],
    }),
  repo: z
    .string()
    .regex(
      REPOSITORY,
      withAdvice('is no chart repository', 'write its URL without a password, such as https://charts.jetstack.io'),
    )
    .optional()
    .meta({
      description:
        'URL of the chart repository, as for `helm repo add`. `chart` is then the chart’s name, and `version` is needed.',
      examples: ['https://helm.cilium.io'],
    }),
  version: z
    .string({ error: withAdvice('is not text', 'write a whole version, such as 1.20.5') })
    .regex(/^v?\d+\.\d+\.\d+(?:[-+][\w.+-]+)?$/, withAdvice('is no exact version', 'write it like 1.20.5'))
    .optional()
    .meta({
      description:
        'Exact version of the chart. Needed with `repo` and `oci://`; any other chart must have it, if it is given.',
      examples: ['1.20.5'],
    }),
  name: dnsLabel
    .refine((name) => name.length <= 53, {
      error: withAdvice('is longer than the 53 characters that Helm allows', 'shorten it'),
    })
    .meta({ description: 'Name of the Helm release.', examples: ['cilium'] }),
  namespace: dnsLabel.meta({
    description: 'Namespace of the release. It is created if it is missing.',
    examples: ['kube-system'],
  }),
  values: operatorPath.optional().meta({
    description: 'File with the chart’s values, relative to this file.',
    examples: ['./cilium.yaml'],
  }),
});
export type ChartEntry = z.output<typeof ChartEntry>;
