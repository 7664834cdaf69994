import * as z from 'zod';
import { withAdvice } from '../yaml/problem-text.ts';
import { byteQuantity, operatorPath } from './grammar.ts';

/** The volume in which a component finds the files of `controlPlane.files`. */
export const FILES_VOLUME = { name: 'keelson-files', mountPath: '/etc/kubernetes/files' } as const;
/** The volume into which the API server writes its audit log. The directory has the same path on the machine. */
export const AUDIT_VOLUME = { name: 'keelson-audit', mountPath: '/var/log/kubernetes/audit' } as const;

const fileName = z
  .string()
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9_.-]{0,99}$/,
    withAdvice(
      'is not the name of a file',
      'use letters, digits, dots, dashes and underscores, such as admission.yaml',
    ),
  )
  .refine(
    (name) => !name.startsWith('keelson-'),
    withAdvice('begins like the names of keelson’s own files', 'rename it'),
  );

export const ComponentFiles = z.record(fileName, operatorPath).meta({
  description: `Files for the control plane’s components, each by a name and its path on your computer. A flag in \`extraArgs\` names one as \`${FILES_VOLUME.mountPath}/NAME\`. They may hold secrets.`,
  examples: [{ 'admission.yaml': './admission.yaml' }],
});

export const Audit = z
  .strictObject({
    space: byteQuantity({ min: '100Mi', max: '1Ti' }).meta({
      description: 'Disk space for the log on each control plane. When it is used up, the oldest events are deleted.',
      examples: ['5Gi'],
    }),
    policy: operatorPath.optional().meta({
      description: 'An audit policy of your own. keelson’s policy records who changed what, and who read Secrets.',
      examples: ['./audit.yaml'],
    }),
  })
  .meta({
    description:
      'The API servers record who did what. `keelson audit` reads the record. A new cluster keeps 500Mi by default.',
    examples: [{ space: '5Gi' }],
  });
