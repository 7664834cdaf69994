import { auditRotation } from '../../desired/component-files.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { manifestCommand } from '../../render/manifest.ts';
import { factIfKnown } from '../fact.ts';

/** Whether cluster.yaml gives the audit log more space than any API server has now. False while no API server's manifest is known. */
export function auditGrows({ desired, facts }: View): boolean {
  const { audit } = desired.config.spec;
  if (audit === undefined) return false;
  const present = [...desired.controlPlanes.keys()].flatMap((on) => {
    const manifest = factIfKnown(facts, on, 'files')?.text.get(paths.apiServerManifest);
    return manifest === undefined ? [] : [mebibytesIn(manifestCommand(manifest))];
  });
  const { maxSize, maxBackup } = auditRotation(audit.space);
  return present.length > 0 && maxSize * (maxBackup + 1) > Math.max(...present);
}

function mebibytesIn(command: readonly string[]): number {
  const value = (flag: string): number =>
    Number(command.findLast((word) => word.startsWith(`--${flag}=`))?.split('=')[1]) || 0;
  return value('audit-log-maxsize') * (value('audit-log-maxbackup') + 1);
}
