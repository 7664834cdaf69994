import type { ModeInput } from '../modes.ts';
import { correctObjects } from '../tasks/endpoint.ts';
import { putBackObjects } from '../tasks/lost-objects.ts';
import { revokeRights } from '../tasks/revocation.ts';

/** Lists the steps that give restored objects the present endpoint. All else waits for the next plan, because it may need Services and the pod network. */
export function correctEndpoint({ view, after, add }: ModeInput): void {
  revokeRights(view, after, add);
  correctObjects(view, putBackObjects(view, after, add), add);
}
