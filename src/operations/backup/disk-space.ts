import { paths } from '../../desired/paths.ts';
import { readPartialCopy } from '../../facts/partial-copy.ts';
import { gatherDiskSpace } from '../../facts/preflight/disk-space.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { ifAnswered } from '../../ports/answer.ts';
import { copiedTo } from '../../state/etcd/set-aside-data.ts';
import { factIfKnown } from '../../state/fact.ts';
import { etcdDataBrought } from '../../steps/etcd/restored-data.ts';
import type { MadePlan } from '../run/run.ts';
import type { BackupContext } from './create.ts';

/** The disk space that etcd's write-ahead log needs besides the database: two files of 64 MiB. */
const LOG_BYTES = 128 * 2 ** 20;

/** Turns a restore plan into a refusal if a member lacks free disk space. Each member must store the restored database (`bytes`) in addition to its current one. */
export async function withDiskSpace(
  made: MadePlan,
  bytes: number,
  { ports }: Pick<BackupContext, 'ports'>,
  signal: AbortSignal,
): Promise<MadePlan> {
  const { result, view } = made;
  if (!result.ok) return made;
  const hosts = new Map([...ports.machines].map(([id, machine]) => [id, machine.read]));
  const room = await gatherDiskSpace(view, hosts, ports.clock, signal);
  const first = result.plan.steps.find(({ kind }) => kind === etcdDataBrought.kind)?.on;
  const receiver = first === undefined ? undefined : hosts.get(first);
  const files = first === undefined ? [] : copiedTo(view, first);
  const copied = (receiver && (await ifAnswered(readPartialCopy(receiver, files, signal)))) ?? 0;
  const { dataDir } = view.desired.config.spec.etcd;
  const refusals = [...room].flatMap(([host, { disks }]): Finding[] => {
    const data = factIfKnown(view.facts, host, 'etcdData');
    // Skips a member that has a second database from an interrupted restore. Deleting that database frees the space for the new one.
    if (disks.is !== 'known' || (data !== undefined && data.restored !== undefined)) return [];
    const disk = disks.value.get(dataDir);
    const sendsHere = host === first && disks.value.get(paths.stateDirectory)?.mount === disk?.mount;
    const need = LOG_BYTES + bytes + (sendsHere ? bytes - copied : 0);
    return disk === undefined || disk.availableBytes >= need
      ? []
      : [noDiskSpace(host, disk.mount, disk.availableBytes, need)];
  });
  return refusals.length === 0 ? made : { view, result: { ok: false, refusals, warnings: result.warnings } };
}

function noDiskSpace(host: HostId, mount: string, has: number, needs: number): Finding {
  const [free, wanted] = [has, needs].map((size) => `${Math.floor(size / 2 ** 20)} MiB`);
  const message = `${mount} on ${host} has ${free} free, but the restored data needs ${wanted} there in addition to the current data`;
  return refusal('restore.no-room', message, host);
}
