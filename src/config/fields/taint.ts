import * as z from 'zod';
import { labelKey, labelValue, refuse } from './grammar.ts';

const Fields = z.strictObject({
  key: labelKey.meta({ description: 'Key of the taint.', examples: ['dedicated'] }),
  value: labelValue.default('').meta({ description: 'Its value.', examples: ['ingress'] }),
  effect: z.enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute']).meta({
    description: 'What happens to pods that do not tolerate it.',
    examples: ['NoSchedule'],
  }),
});

/** Parses a taint in kubectl's notation: `dedicated=ingress:NoSchedule`. */
function taintFields(value: unknown, ctx: z.RefinementCtx): unknown {
  if (typeof value !== 'string') return value;
  const [, key, given, effect] = /^([^=:]+)(?:=([^:]*))?:(NoSchedule|PreferNoSchedule|NoExecute)$/.exec(value) ?? [];
  if (key !== undefined) return { key, ...(given === undefined ? {} : { value: given }), effect };
  const action = 'write KEY=VALUE:EFFECT, with one of the effects NoSchedule, PreferNoSchedule and NoExecute';
  refuse(ctx, 'config.invalid-value', 'is not a taint', action);
  return z.NEVER;
}

export const Taint = z.preprocess(taintFields, Fields);
