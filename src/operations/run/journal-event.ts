import * as z from 'zod';
import type { RunEvent } from '../../model/events.ts';

const text = z.string();
const error = z.looseObject({ code: text, message: text, action: text, output: text.optional() });
const head = { command: text, cluster: text, user: text, operator: text };
const process = z.looseObject({ operatorMachineId: text, operatorBootId: text, pid: z.number(), pidStart: text });
const step = z.looseObject({ id: text, kind: text, on: text, title: text, risk: text });

/** The fields that readers of a journal rely on, by event type. */
const bodies: Readonly<Record<RunEvent['type'], z.ZodType>> = {
  'run.opened': z.looseObject({ ...head, process }),
  'run.started': z.looseObject({
    ...head,
    fence: z.number(),
    plan: z.looseObject({ digest: text, steps: z.array(step) }),
  }),
  'step.started': z.looseObject({ step: text, attempt: z.number() }),
  'step.note': z.looseObject({ step: text, text }),
  'step.output': z.looseObject({ step: text, text }),
  'step.finished': z.looseObject({ step: text, outcome: text, error: error.optional() }),
  'run.note': z.looseObject({ text }),
  'run.finished': z.looseObject({ outcome: text, error: error.optional() }),
};
const any = z.looseObject({ type: text, at: z.iso.datetime() });

/**
 * Whether a parsed journal line is a valid event. The check is needed because other programs may have written the line. Unknown event types are accepted,
 * because newer versions of keelson may add types.
 */
export function isRunEvent(value: unknown): value is RunEvent {
  const envelope = any.safeParse(value);
  if (!envelope.success) return false;
  const { type } = envelope.data;
  return !Object.hasOwn(bodies, type) || bodies[type as RunEvent['type']].safeParse(value).success;
}
