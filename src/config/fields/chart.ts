import * as z from 'zod';
import { said } from '../yaml/problem-text.ts';
import { dnsLabel, operatorPath } from './grammar.ts';

/** Matches the URL of a remote Helm chart. A URL with a password does not match, because plans and backups show cluster.yaml and would reveal the password. */
const ADDRESS = /^(?:oci|https?):\/\/[\w.:[\]-]+\/[\w./+~%-]+$/;

export function isRemoteChart(chart: string): boolean {
  return ADDRESS.test(chart);
}

/** An entry of `spec.addons`, or a pod network, that helm installs. */
export const ChartEntry = z.strictObject({
  chart: z
    .string()
    .refine((chart) => isRemoteChart(chart) || (!chart.includes('://') && operatorPath.safeParse(chart).success), {
      error: said(
        'is no chart',
        'write the path of a directory or a .tgz file, the URL of a .tgz file, or oci://HOST/NAME',
      ),
    })
    .meta({
      description:
        'A Helm chart: a directory or a .tgz file relative to this file, the URL of a .tgz file, or `oci://HOST/NAME` with `version`.',
      examples: ['./charts/cilium-1.20.5.tgz'],
    }),
  version: z
    .string({ error: said('is not text', 'write a whole version, such as 1.20.5') })
    .regex(/^v?\d+\.\d+\.\d+(?:[-+][\w.+-]+)?$/, said('is no exact version', 'write it like 1.20.5'))
    .optional()
    .meta({
      description: 'Exact version of the chart. Needed with `oci://`; any other chart must have it, if it is given.',
      examples: ['1.20.5'],
    }),
  name: dnsLabel
    .refine((name) => name.length <= 53, {
      error: said('is longer than the 53 characters that Helm allows', 'shorten it'),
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
