import * as z from 'zod';
import { withAdvice } from '../yaml/problem-text.ts';
import { dnsLabel, kubeletFields, labelKey, labelValue, operatorPath, refuse, text } from './grammar.ts';
import { clusterWideKubeletFields, requiredSysctls, reservedKubeletFlags } from './reserved-fields.ts';
import { Taint } from './taint.ts';

/** Returns a schema that accepts a string, a number or a boolean, and converts it to a string. So users need not quote values such as 4 or true. */
function scalar(pattern: RegExp, action: string) {
  const wrong = 'is not a plain value';
  return z
    .union([z.string(), z.number(), z.boolean()], { error: withAdvice(wrong, action) })
    .transform(String)
    .pipe(text(pattern, wrong, action, 1024));
}

const KubeletFlags = z
  .record(
    text(/^[a-z][a-z0-9-]{0,63}$/, 'is not the name of a flag', 'write it without dashes in front, such as v'),
    // systemd splits the flags at spaces, and interprets quotes, backslashes and dollar signs.
    scalar(/^[\w@+=:,./*-]*$/, 'use letters, digits and @+=:,./*_- without spaces'),
  )
  .superRefine((flags, ctx) => {
    for (const [name, action] of reservedKubeletFlags)
      if (name in flags) refuse(ctx, 'config.reserved-field', 'cannot be set here', action, [name]);
  });

const Sysctls = z
  .record(
    text(/^[a-z]\w*(?:\.\w[\w-]*)+$/, 'is not a sysctl', 'write it with dots, such as vm.max_map_count'),
    scalar(/^[\w|/][\x20-\x7e]*(?<! )$|^-\d+$/, 'write a number, or printable ASCII characters on one line'),
  )
  .superRefine((sysctls, ctx) => {
    for (const [name, value] of requiredSysctls)
      if ((sysctls[name] ?? value) !== value)
        refuse(ctx, 'config.reserved-field', `must be ${value} on a Kubernetes node`, 'remove it', [name]);
  });

/** The settings of a node's machine. `spec`, a group and a host can all have them. */
export const machineSettings = {
  kubeletFlags: KubeletFlags.optional().meta({
    description:
      'Flags of the kubelet on nodes, by name without dashes in front. Use them only for what KubeletConfiguration has no field for.',
    examples: [{ 'image-credential-provider-bin-dir': '/opt/credential-providers' }],
  }),
  sysctls: Sysctls.optional().meta({
    description: 'Kernel parameters of nodes, set now and at each boot. A removed one gets its previous value again.',
    examples: [{ 'vm.max_map_count': '262144' }],
  }),
  modules: z
    .array(text(/^\w[\w-]*$/, 'is not the name of a kernel module', 'write it as for modprobe, without options', 55))
    .optional()
    .meta({ description: 'Kernel modules of nodes, loaded now and at each boot.', examples: [['iscsi_tcp']] }),
  containerd: operatorPath.optional().meta({
    description:
      'TOML file with settings of containerd on nodes, relative to this file. keelson merges it into `/etc/containerd/config.toml`.',
    examples: ['./nvidia.toml'],
  }),
};

/** The settings that can be written in the same way for a group and for a single host. */
export const ownSettings = {
  kubelet: kubeletFields
    .superRefine((fields, ctx) => {
      for (const name of clusterWideKubeletFields)
        if (name in fields)
          refuse(ctx, 'config.reserved-field', 'must be the same on all nodes', 'set it in spec.kubelet', [name]);
    })
    .optional()
    .meta({
      description: 'Fields of KubeletConfiguration, merged over `spec.kubelet`.',
      examples: [{ maxPods: 60 }],
    }),
  ...machineSettings,
};

const Group = z.strictObject({
  labels: z
    .record(labelKey, labelValue)
    .optional()
    .meta({ description: 'Labels of the nodes.', examples: [{ gpu: 'true' }] }),
  taints: z
    .array(Taint)
    .optional()
    .meta({ description: 'Taints of the nodes that list none themselves.', examples: [['gpu=true:NoSchedule']] }),
  ...ownSettings,
});
export type NodeSettings = z.output<typeof Group>;

export const Groups = z.record(dnsLabel, Group).meta({
  description:
    'Groups of nodes, by name. A group may have `labels`, `taints`, `kubelet`, `kubeletFlags`, `sysctls`, `modules` and `containerd`, as a host may. A host’s own settings take precedence over its group’s, and those over `spec`.',
  examples: [{ gpu: { labels: { gpu: 'true' }, taints: ['gpu=true:NoSchedule'], kubelet: { maxPods: 60 } } }],
});

export const CloudProvider = z
  .strictObject({
    external: z.literal(true).meta({
      description: 'Every kubelet runs with `--cloud-provider=external`.',
      examples: [true],
    }),
    addon: operatorPath.optional().meta({
      description:
        'The entry of `spec.addons` that installs the controller: its path, or `NAMESPACE/NAME` for a chart. By default the first. It and the entries before it are applied before anything waits for pods.',
      examples: ['./cloud-controller.yaml'],
    }),
  })
  .meta({ description: 'A cloud controller manager, which initialises each new node.' });
