import { asKeelsonError } from '../../../src/model/errors.ts';
import { setTarget } from '../../../src/operations/etcd-cluster/target.ts';
import { type RotateRequest, rotate } from '../../../src/operations/rotate.ts';
import type { SimProcess, SimSet } from '../../../src/testing/sim/etcd-set.ts';
import { contextOf } from './etcd-set-cases.ts';

export interface Rotating extends Pick<RotateRequest, 'names' | 'undo' | 'stolen' | 'unasked'> {
  /** How many plans the operator agrees to. */
  passes?: number;
  process?: SimProcess;
}

/** `keelson rotate etcd-ca` on an etcd on Kubernetes. Returns `done`, `waits`, `killed`, or the codes of the error. */
export function rotated(
  sim: SimSet,
  text: string,
  { passes = 4, process = sim.start(), ...request }: Rotating = {},
): Promise<string> {
  let asked = 0;
  const confirm = async (): Promise<boolean> => {
    asked += 1;
    return asked <= passes;
  };
  const ended = rotate(setTarget(contextOf(process, text)), { ...request, confirm }).then(
    (report) => report?.outcome ?? 'waits',
    (error: unknown) => {
      const { code, details } = asKeelsonError(error);
      return details.findings?.map((found) => found.code).join() ?? code;
    },
  );
  return Promise.race([ended, process.died.then(() => 'killed')]);
}
