import type { Handler } from '../define.ts';

export const adopt: Handler = async () => 1;
