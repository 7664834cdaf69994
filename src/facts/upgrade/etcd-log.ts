import { runRead } from '../../ports/answer.ts';
import { etcdV2Requests } from '../../ports/commands/upgrade/other-version.ts';
import type { ReadHost } from '../../ports/host.ts';
import type { View } from '../types.ts';

/** Whether the etcd member would replay v2 API requests from its write-ahead log at its next start. etcd 3.7 cannot read them. Reads the whole log. */
export async function replaysV2(host: ReadHost, { desired }: View, signal: AbortSignal): Promise<boolean> {
  const { stdout } = await runRead(host, etcdV2Requests(desired.config.spec.etcd.dataDir), signal);
  return stdout.trim() !== '';
}
