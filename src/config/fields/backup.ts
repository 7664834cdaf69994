import * as z from 'zod';
import { withAdvice } from '../yaml/problem-text.ts';
import {
  backupBucket,
  backupEndpoint,
  backupPrefix,
  backupRegion,
  backupSchedule,
  hostPath,
  sshFolder,
  wholeNumber,
} from './grammar.ts';

const kept = wholeNumber(1, 10_000).optional();

const keep = z
  .strictObject({
    last: kept.meta({ description: 'The newest ones.', examples: [8] }),
    daily: kept.meta({ description: 'Number of days for which the last backup of the day is kept.', examples: [7] }),
    weekly: kept.meta({ description: 'Number of weeks for which the last backup of the week is kept.', examples: [4] }),
  })
  .optional()
  .meta({ description: 'The backups that stay on each target. Without it all stay.' });

const SCHEDULE = {
  description: 'When, in UTC: five fields as cron has them, or an interval such as `6h` that divides an hour or a day.',
  examples: ['0 */6 * * *'],
};

/** The fields that give the location of a remote backup target. */
const remote = {
  url: sshFolder.optional().meta({
    description:
      'With `kind: ssh`: user, server and directory, as scp takes them, or as ssh://USER@SERVER:PORT/FOLDER.',
    examples: ['backup@10.0.0.9:/srv/etcd'],
  }),
  endpoint: backupEndpoint.optional().meta({
    description: 'With `kind: s3`: the server’s address.',
    examples: ['https://s3.example.com'],
  }),
  bucket: backupBucket.optional().meta({ description: 'With `kind: s3`: the bucket.', examples: ['etcd'] }),
  prefix: backupPrefix.optional().meta({
    description: 'With `kind: s3`: the directory in the bucket.',
    examples: ['lab/'],
  }),
  region: backupRegion.optional().meta({
    description: 'With `kind: s3`: the region; `us-east-1` by default.',
    examples: ['eu-central-1'],
  }),
};

const Target = z.strictObject({
  kind: z.enum(['ssh', 's3', 'folder']).meta({
    description:
      'How the machines reach the target: `ssh` (SFTP), `s3` (any server with S3’s protocol), or `folder`, which all of them mount.',
    examples: ['ssh'],
  }),
  ...remote,
  path: hostPath.optional().meta({
    description: 'With `kind: folder`: its path on the machines of etcd. Something must be mounted there.',
    examples: ['/mnt/nas/etcd'],
  }),
});

const MOST_TARGETS = 9;
const TARGET_EXAMPLES = [[{ kind: 'ssh', url: 'backup@10.0.0.9:/srv/etcd' }]];

/** Scheduled backups that the machines make by themselves. */
export const Backup = z
  .strictObject({
    schedule: backupSchedule.default('6h').meta(SCHEDULE),
    keep,
    to: z.array(Target).max(MOST_TARGETS).default([]).meta({
      description: 'Where copies go, so that backups survive the loss of all machines. Each target gets every backup.',
      examples: TARGET_EXAMPLES,
    }),
  })
  .meta({
    description: 'Backups of etcd that the machines make by themselves. Each machine of etcd keeps the newest few.',
  });

/** An image name, optionally with a registry, a tag and a digest. */
const IMAGE =
  /^[a-z0-9](?:[a-z0-9.-]*[a-z0-9])?(?::\d{1,5}(?=\/))?(?:\/[a-z0-9]+(?:(?:\.|_{1,2}|-+)[a-z0-9]+)*)*(?::[A-Za-z0-9_][A-Za-z0-9_.-]{0,127})?(?:@sha256:[0-9a-f]{64})?$/;

const TargetOfPods = z.strictObject({
  kind: z
    .enum(['ssh', 's3'], {
      error: withAdvice(
        'is not a target to which pods can send backups',
        'choose ssh or s3; a volume of the cluster would be lost together with the cluster, and could not be read from outside',
      ),
    })
    .meta({
      description: 'How the pods reach the target: `ssh` (SFTP), or `s3` (any server with S3’s protocol).',
      examples: ['ssh'],
    }),
  ...remote,
});

/** Settings for the backups that a CronJob makes of an etcd on Kubernetes. */
export const BackupByPods = z
  .strictObject({
    image: z
      .string()
      .max(512, withAdvice('is longer than 512 characters', 'shorten it'))
      .regex(
        IMAGE,
        withAdvice('is not an image', 'write a name and a tag, such as registry.example.com/backup-tools:1'),
      )
      .meta({
        description:
          'An image with a shell, GNU tar, age and curl, and with sftp for `kind: ssh`. etcd’s own image has none of them.',
        examples: ['registry.example.com/backup-tools:1'],
      }),
    schedule: backupSchedule.meta(SCHEDULE),
    keep,
    to: z.array(TargetOfPods).min(1).max(MOST_TARGETS).meta({
      description: 'Where the backups go. Each target gets every backup.',
      examples: TARGET_EXAMPLES,
    }),
  })
  .meta({
    description: 'Backups that a CronJob makes. Without it there are none.',
    examples: [
      {
        image: 'registry.example.com/backup-tools:1',
        schedule: '0 */6 * * *',
        to: [{ kind: 'ssh', url: 'backup@10.0.0.9:/srv/etcd' }],
      },
    ],
  });
