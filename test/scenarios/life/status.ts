import type { StatusReport } from '../../../src/operations/report-types.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { endedCertificates } from '../sim/ageing.ts';
import { subjectIn } from '../sim/target.ts';
import { subjectOf } from '../sim/world.ts';
import type { Life } from './life.ts';

const DAY_MS = 86_400_000;
/** Errors that `apply` cannot end. Simulated machines do not show who has the virtual IP, and only the next backup ends what is wrong with the last one. */
const RIGHTLY = /^(?:status\.virtual-ip|backup\.(?:late|failed|future))$/;
const never = new AbortController().signal;

/** Runs `keelson status`. */
export async function statusOf(life: Life): Promise<StatusReport> {
  const process = await life.start();
  const context = { subject: subjectIn(process, subjectOf(life.shape)), ports: process.ports };
  return life.sim.clock.drive(readStatus(context, never).finally(process.exit), DAY_MS);
}

/**
 * Checks what `keelson status` says. It never calls a cluster healthy whose certificates have ended, or whose last backup is a day old. `isWell` says that it has
 * no reason to complain of anything else.
 */
export async function checkStatus(life: Life, isWell: boolean): Promise<void> {
  const { sim, shape } = life;
  const { healthy, findings } = await statusOf(life);
  const ended = endedCertificates(sim);
  const since = life.backsUpSince === null ? null : Math.max(life.backsUpSince, life.timers.lastBackupMs ?? 0);
  // `status` expects backups only while cluster.yaml asks for them.
  const isLate =
    since !== null && subjectOf(shape).config.spec.backup !== undefined && sim.clock.monotonicMs() - since > DAY_MS;
  if (healthy && ended.length > 0) sim.violate('status-tells', `the cluster is said to be healthy, and ${ended[0]}`);
  if (healthy && isLate) sim.violate('status-tells', 'the cluster is said to be healthy, and nobody makes its backups');
  const errors = findings.filter(({ severity, code }) => severity === 'error' && !RIGHTLY.test(code));
  const isSilent = !healthy && !findings.some(({ severity }) => severity === 'error');
  if (isWell && (errors.length > 0 || isSilent))
    sim.violate(
      'status-tells',
      `nothing is left to do, and ${errors.map(({ code, message }) => `${code}: ${message}`).join('; ') || 'the cluster is not healthy'}`,
    );
}
