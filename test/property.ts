import * as fc from 'fast-check';

/**
 * fast-check with the same cases in every run, so that a change is judged by its own faults. `SEED=random` tries other cases, and a number repeats those of a
 * run that found something.
 */
const { SEED = '1' } = process.env;
if (SEED !== 'random') fc.configureGlobal({ seed: Number(SEED) });

export { fc };
