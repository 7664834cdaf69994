import { readFile } from 'node:fs/promises';
import * as z from 'zod';
import { replaceFile } from '../../files/replace.ts';
import { KeelsonError } from '../../model/errors.ts';
import { parseJson } from '../../model/fields.ts';
import { cannotRead, cannotWrite } from '../../model/file-error.ts';
import { planDigest } from '../../plan/make-plan.ts';
import type { Plan } from '../../plan/types.ts';
import { fileToReplace } from '../open/paths.ts';

const SavedPlan = z.looseObject({
  kind: z.literal('Plan'),
  digest: z.string(),
  intent: z.looseObject({ kind: z.enum(['apply', 'reset']) }),
  basis: z.looseObject({ config: z.string(), at: z.string() }),
  steps: z.array(z.looseObject({ id: z.string(), kind: z.string(), on: z.string(), title: z.string() })),
});

/**
 * Reads a plan that `plan --out` has written. Rejects with `plan.stale` if the file is not a plan, holds a refused plan, or was edited. If `of` is given, also
 * rejects a plan for a different command.
 */
export async function readSavedPlan(file: string, of?: Plan['intent']['kind']): Promise<Plan> {
  let text: string;
  try {
    text = await readFile(file, 'utf8');
  } catch (error) {
    throw new KeelsonError('usage', `the plan file ${cannotRead(file, error)}`, {
      where: file,
      action: 'Give a file that keelson plan --out has written.',
      cause: error,
    });
  }
  const saved = SavedPlan.safeParse(parseJson(text));
  if (!saved.success) throw stale(file, 'is not a plan that can be run: it was refused, or written by something else');
  const { digest, intent, basis, steps } = saved.data as unknown as Plan;
  // A person has approved exactly the plan that was shown. A digest that does not match means that the file was changed later, so the plan must not run.
  if (planDigest(intent, basis.config, steps) !== digest) throw stale(file, 'was changed after it was written');
  if (of !== undefined && intent.kind !== of)
    throw new KeelsonError(
      'plan.stale',
      `keelson ${of} cannot run ${file}, because that plan was made for another operation (${intent.kind})`,
    );
  return { digest, intent, basis, steps };
}

/**
 * Writes a plan file atomically. A new file is readable only by its owner, because a plan shows how machines are configured. An existing file is overwritten
 * only if it is empty or also a plan.
 */
export async function writeSavedPlan(file: string, document: object): Promise<void> {
  const target = await fileToReplace(file);
  const old = await readFile(target, 'utf8').catch(() => '');
  if (old.trim() !== '' && (parseJson(old) as { kind?: unknown } | null)?.kind !== 'Plan')
    throw new KeelsonError('usage', `${file} already exists, and is not a plan`, {
      where: file,
      action: 'Choose another file with --out.',
    });
  try {
    await replaceFile(target, `${JSON.stringify(document, null, 2)}\n`);
  } catch (error) {
    throw new KeelsonError('usage', `the plan file ${cannotWrite(file, error)}`, {
      where: file,
      action: 'Choose a file with --out in a directory where you may write.',
      cause: error,
    });
  }
}

function stale(file: string, why: string): KeelsonError {
  return new KeelsonError('plan.stale', `${file} ${why}`, { where: file });
}
