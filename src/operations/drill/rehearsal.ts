import { join } from 'node:path';
import type { View } from '../../facts/types.ts';
import { asKeelsonError } from '../../model/errors.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { newManifests } from '../../steps/upgrade/new-manifests.ts';
import { createBackup } from '../backup/create.ts';
import { verifyBackup } from '../backup/verify.ts';
import type { Context } from '../open/context.ts';
import { drill } from './drill.ts';
import { onThisComputer } from './fetch.ts';
import type { NotTested, Rehearsal } from './report.ts';
import { NEEDS_SPACE } from './scratch.ts';

const NO_WORKLOADS: NotTested = {
  what: 'admission webhooks, controllers, kubelets, the pod network and workloads',
  because: 'no-workloads',
  why: 'the copy has only etcd and an API server, and no network',
};

/** Drills a fresh backup with the etcd and API server of `version`, which `prepare` has brought to the machines. A rehearsal that cannot take place is only a warning. */
export async function rehearse(
  context: Context,
  view: View,
  version: string,
  { note, signal }: { note: (text: string) => void; signal: AbortSignal },
): Promise<Rehearsal> {
  const manifests = async (on: HostId, of = on) => {
    const made = await newManifests({ host: context.machines.get(on).read, signal }, view, of, version);
    return { server: made.components?.['kube-apiserver'] ?? '', etcd: made.etcd ?? '' };
  };
  const fresh = async (folder: string) => {
    const request = { out: join(folder, 'rehearsal.backup'), force: false, configuration: context.text };
    const { file } = await createBackup(context, request, signal);
    return onThisComputer(await verifyBackup(file, context.identityFile));
  };
  note(`rehearsing the upgrade to ${version} with a fresh backup`);
  try {
    const report = await drill(context, fresh, { note, signal, next: { manifests } });
    return { version, drill: { ...report, notTested: [...report.notTested, NO_WORKLOADS] } };
  } catch (thrown) {
    signal.throwIfAborted();
    const error = asKeelsonError(thrown);
    if (error.code === 'internal') throw thrown;
    const { code, message, action } = error.toJSON();
    const advice = `This does not block the upgrade. ${code === 'backup.unwritten' ? NEEDS_SPACE : action}`;
    const text = `the upgrade to ${version} was not rehearsed: ${message}`;
    return { version, skipped: finding('upgrade.unrehearsed', 'warning', text, { action: advice }) };
  }
}
