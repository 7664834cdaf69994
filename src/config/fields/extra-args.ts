import * as z from 'zod';
import { argumentName, flagName, flagValue, refuse } from './grammar.ts';
import type { ControlPlaneComponentName } from './reserved-arguments.ts';

/** Returns the schema of a component's list of flags. An entry has either a value or `omit: true`. */
export function extraArgsOf(of: ControlPlaneComponentName | 'etcd') {
  const [name, value] = of === 'etcd' ? ['snapshot-count', '10000'] : ['profiling', 'false'];
  const entry = z.strictObject({
    name: (of === 'etcd' ? flagName : argumentName(of)).meta({
      description: `Name of ${of === 'etcd' ? 'an etcd flag' : 'a flag'}, without dashes in front.`,
      examples: [name],
    }),
    value: flagValue.optional().meta({
      description: 'Its value, always a string. Needed unless `omit` is set.',
      examples: [value],
    }),
    omit: z
      .literal(true)
      .optional()
      .meta({
        description: 'Runs the component without this flag, which kubeadm sets or somebody has added by hand.',
        examples: [true],
      }),
    adopted: z
      .literal(true)
      .optional()
      .meta({
        description:
          '`keelson adopt` sets this on an unsafe value that the cluster already runs with, which makes it a warning. Plans still refuse a new or changed one.',
        examples: [true],
      }),
  });
  return z.array(
    entry.superRefine((given, ctx) => {
      if ((given.value === undefined) === (given.omit === undefined))
        refuse(ctx, 'config.invalid-value', 'contradicts omit: true', 'keep one of them', ['value']);
    }),
  );
}

const own = (of: ControlPlaneComponentName | 'etcd', what: string) =>
  extraArgsOf(of)
    .optional()
    .meta({
      description: `Flags of ${what} on this machine.`,
      examples: [[{ name: of === 'etcd' ? 'log-level' : 'v', value: of === 'etcd' ? 'debug' : '2' }]],
    });

export const HostExtraArgs = z
  .strictObject({
    apiServer: own('apiServer', 'the API server'),
    controllerManager: own('controllerManager', 'the controller manager'),
    scheduler: own('scheduler', 'the scheduler'),
    etcd: own('etcd', 'etcd'),
  })
  .meta({
    description:
      'Flags of this machine’s components. They replace the entries of the same name in the common `extraArgs`.',
    examples: [{ apiServer: [{ name: 'max-requests-inflight', value: '800' }] }],
  });
