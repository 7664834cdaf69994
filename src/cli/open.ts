import { stat } from 'node:fs/promises';
import type { Context, OpenOptions } from '../operations/open/context.ts';
import type { Target, TargetOptions } from '../operations/target.ts';
import type { Session } from './session.ts';

/** Converts the global flags into options for the operations. It reads standard input or a pipe at once. That works only once, so a second call must pass `text`. */
export async function openOptions(session: Session, text?: string): Promise<TargetOptions> {
  const { file, vault, identity, kubeconfig, context } = session.options;
  const read = (await isStream(file)) ? (text ?? (await textOfStream(session, file))) : undefined;
  return {
    file,
    note: session.tell,
    ...(read === undefined ? {} : { text: read }),
    ...(vault === undefined ? {} : { vault }),
    ...(identity === undefined ? {} : { identity }),
    ...(kubeconfig === undefined ? {} : { kubeconfig }),
    ...(context === undefined ? {} : { context }),
    ...(session.io.interactive
      ? {
          askPassword: (prompt: string) =>
            session.askSecret(prompt, 'the SSH user the right to use sudo without a password'),
        }
      : {}),
  };
}

/** Returns the options of a command that has `--revert`. */
export function revertIn(
  { options: { argv } }: Session,
  { revert }: Readonly<Record<string, unknown>>,
): Pick<OpenOptions, 'revert' | 'invocation'> {
  return { ...(typeof revert === 'number' && { revert }), ...(argv && { invocation: argv }) };
}

async function isStream(file: string): Promise<boolean> {
  return file === '-' || (await stat(file).catch(() => null))?.isFIFO() === true;
}

async function textOfStream({ io }: Session, file: string): Promise<string> {
  return file === '-' ? io.readStdin() : (await import('../operations/open/read-text.ts')).readText(file);
}

/** Opens the cluster for one command, and closes it when the command ends or fails. */
export async function withCluster<T>(
  session: Session,
  use: (context: Context) => Promise<T>,
  more: Partial<OpenOptions> = {},
): Promise<T> {
  const { openContext } = await import('../operations/open/context.ts');
  const context = await openContext({ ...(await openOptions(session, more.text)), connect: true, ...more });
  try {
    return await use(context);
  } finally {
    await context[Symbol.asyncDispose]();
  }
}

/** Like {@link withCluster}, but also supports an etcd on Kubernetes. */
export async function withTarget<T>(
  session: Session,
  use: (target: Target) => Promise<T>,
  more: Partial<OpenOptions> = {},
): Promise<T> {
  const { openTarget } = await import('../operations/target.ts');
  const target = await openTarget({ ...(await openOptions(session, more.text)), ...more });
  try {
    return await use(target);
  } finally {
    await target[Symbol.asyncDispose]();
  }
}
