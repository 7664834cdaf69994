import * as z from 'zod';
import { encryptable } from '../../model/encryptable.ts';

export const Encryption = z
  .strictObject({
    resources: z
      .array(z.enum(encryptable))
      .min(1)
      .meta({
        description: 'What is encrypted. After a change, `apply` writes the existing objects again.',
        examples: [['secrets']],
      }),
  })
  .meta({
    description:
      'API servers encrypt objects before etcd gets them. The keys are in the vault. A new cluster encrypts Secrets by default.',
  });
