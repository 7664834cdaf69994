import { auditSpaceFinding } from '../../checks/preflight/disk.ts';
import { AUDIT_VOLUME } from '../../config/fields/component-files.ts';
import type { Ports } from '../../engine/types.ts';
import { disksIn } from '../../facts/preflight/disks.ts';
import { asKeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { diskSpace } from '../../ports/commands/preflight/preflight.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

/** Checks that `spec.audit.space` fits on the control planes' disks if the plan enables or enlarges the audit log. */
export async function findAuditSpace(
  made: MadePlan,
  { machines }: Pick<Ports, 'machines'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const { config, controlPlanes } = made.view.desired;
  const space = config.spec.audit?.space;
  if (space === undefined || stepsNeeding('auditSpace', made).length === 0) return [];
  const judge = async (host: HostId): Promise<Finding | null> => {
    const machine = machines.get(host);
    if (machine === undefined) return null;
    try {
      const { stdout } = await runRead(machine.read, diskSpace([AUDIT_VOLUME.mountPath]), signal);
      return auditSpaceFinding(host, space, disksIn(stdout));
    } catch (error) {
      signal.throwIfAborted();
      const message = `the disk for the audit log on ${host} could not be read: ${asKeelsonError(error).message}`;
      return finding('check.unknown', 'warning', message, { host });
    }
  };
  return (await Promise.all([...controlPlanes.keys()].map(judge))).filter((one) => one !== null);
}
