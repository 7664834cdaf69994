import * as z from 'zod';
import { duration, kubernetesVersion, namePattern, numberOrPercentage, shellLine } from './grammar.ts';

export const Upgrade = z
  .strictObject({
    maxUnavailable: numberOrPercentage.optional().meta({
      description:
        'Workers that may be unavailable at a time during an upgrade or `keelson reboot`: a number, or a percentage of all workers, rounded down. Workers that are down or cordoned count, but keelson always works on at least one worker. The default is one at a time; never more than `concurrency.hosts`. PodDisruptionBudgets are respected.',
      examples: ['10%'],
    }),
    accept: z
      .array(namePattern)
      .optional()
      .meta({
        description:
          'PodDisruptionBudgets and pods without a controller for which keelson does not refuse a drain, as NAMESPACE/NAME with `*` for any characters. The drain waits for such a budget to allow an eviction, and for such a pod to complete. A pod with `restartPolicy: Always` stays on its node.',
        examples: [['longhorn-system/instance-manager-*', 'ci/runner-*']],
      }),
    pause: duration({ min: '1s', max: '24h' })
      .optional()
      .meta({ description: 'How long keelson waits between two batches of workers.', examples: ['5m'] }),
    beforeBatch: shellLine.optional().meta({
      description:
        'A shell command that must succeed on your computer before each batch of workers. It runs in the directory of this file, with the names of the batch in `$KEELSON_NODES`.',
      examples: ['./no-alerts.sh'],
    }),
    onDrainedNode: shellLine.optional().meta({
      description:
        'A shell command that runs as root on each drained node, before its upgrade or reboot, for an hour at most. If it is set, nodes are also drained for a patch upgrade, and a worker that then asks for a reboot gets it while it is drained.',
      examples: ['apt-get update && apt-get -y upgrade'],
    }),
    skipCoreDNS: z
      .boolean()
      .optional()
      .meta({
        description:
          'Leaves CoreDNS as it is in an upgrade, because you manage it yourself. kubeadm cannot upgrade a CoreDNS whose version it does not know.',
        examples: [true],
      }),
    trial: kubernetesVersion.optional().meta({
      description:
        'A release of the next minor version, to try before the upgrade. API server, controller manager and scheduler run its binaries, and emulate `kubernetesVersion`. Remove the field to roll back without loss, or raise `kubernetesVersion` to finish the upgrade.',
      examples: ['v1.37.3'],
    }),
  })
  .meta({ description: 'How a running cluster gets another version of Kubernetes, and how it is rebooted.' });
