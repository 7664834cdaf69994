import { ask } from '../../ports/answer.ts';
import { etcdV2Requests } from '../../ports/commands/upgrade/other-version.ts';
import type { ReadHost } from '../../ports/host.ts';
import type { View } from '../types.ts';

/** Whether the machine's member would replay v2 requests of etcd 3.5 at its next start. This reads the member's whole log. */
export async function replaysV2(host: ReadHost, { desired }: View, signal: AbortSignal): Promise<boolean> {
  const { stdout } = await ask(host, etcdV2Requests(desired.config.spec.etcd.dataDir), signal);
  return stdout.trim() !== '';
}
