import { AUDIT_VOLUME } from '../../../config/fields/component-files.ts';
import { lines } from '../../../facts/probe.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { runRead } from '../../../ports/answer.ts';
import { setAside } from '../../../ports/commands/conversion/conversion.ts';
import { listDirectories, makeDirectory } from '../../../ports/commands/files/files.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { kubeadmBegan } from '../../../state/cluster-complete.ts';
import { factOf } from '../../../state/fact.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';

const FOLDER = AUDIT_VOLUME.mountPath;
/** Matches the listed line of the log, or of one of its rotated files. */
const LOG = new RegExp(`^f\\|.*\\|(${FOLDER}/audit(?:-[^/]*)?\\.log)$`);

/**
 * Creates the audit log's directory. A log on a machine that is no control plane yet comes from an earlier installation, and is set aside: `keelson audit` would
 * show its events as this cluster's, and the API server would delete them in time. Only the files are renamed, because the directory may be a mount point.
 */
export async function prepareAuditLog(ctx: StepContext, view: View, on: HostId): Promise<void> {
  await runOrThrow(ctx, makeDirectory(FOLDER, '700'));
  if (kubeadmBegan(factOf(view, on, 'node'))) return;
  const { stdout } = await runRead(ctx.host, listDirectories([FOLDER]), ctx.signal);
  const earlier = lines(stdout).flatMap((line) => LOG.exec(line)?.[1] ?? []);
  if (earlier.length === 0) return;
  ctx.note(`an earlier audit log stays in ${FOLDER}/*.set-aside`);
  await runOrThrow(ctx, setAside('move', '.set-aside', earlier));
}
