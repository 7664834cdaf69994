import { isAddonName } from '../../config/fields/addons.ts';
import type { KubeManifest } from '../../config/fields/kube-manifests.ts';
import { programOf } from '../../desired/bundle.ts';
import { basicsOn, extrasOn, type Installed } from '../../desired/installed.ts';
import { paths } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import { keyOf, refOf } from '../../facts/kube-refs.ts';
import type { View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { isAdopted } from '../../state/adoption/adopted.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { nameOfObject } from '../../state/control-plane/lost-objects.ts';
import { kubeletNotMounted } from '../../state/etcd/missing-mount.ts';
import { factIfKnown, fileExists } from '../../state/fact.ts';
import { isKnownMachine } from '../../state/nodes/known-machine.ts';
import { lostKubeletFiles } from '../../state/nodes/lost-kubelet-files.ts';
import type { Symptom } from '../causes.ts';
import { joinWords } from '../text.ts';
import { lostData } from './data.ts';
import { generalRemedy } from './general-remedy.ts';
import { insteadOfApply } from './refused.ts';
import type { StatusCheck, StatusInput } from './types.ts';

const APPLY = advise`${run('apply')}, which puts back what is missing.`;

/** Finds what keelson has installed, and has since lost a file, a program, a timer or an object. */
export const incomplete: StatusCheck = (input) => [
  ...input.view.desired.machines.flatMap(({ id }) => (isSetUp(input.view, id) ? onMachine(input, id) : [])),
  ...inCluster(input),
];

/** A machine that was wiped as a whole has findings of its own. */
function isSetUp(view: View, host: HostId): boolean {
  const node = factIfKnown(view.facts, host, 'node');
  const isWiped =
    node === null ? factIfKnown(view.facts, host, 'record')?.is !== 'record' : !node?.kubeconfigs.has('kubelet');
  return (
    isKnownMachine(view, host) &&
    !isWiped &&
    lostData(view, host) === null &&
    kubeletNotMounted(view, host).length === 0
  );
}

function onMachine({ view, plan }: StatusInput, host: HostId): readonly Symptom[] {
  const all = [...(isAdopted(view) ? [] : basicsOn(view.desired, host)), ...extrasOn(view.desired, host)];
  const isPlanned = plan.ok && plan.plan.steps.some(({ on, changes }) => on === host && changes.length > 0);
  const isNode = view.desired.nodes.some((node) => node.host === host);
  const byHand = isNode
    ? generalRemedy(host)
    : {
        action: `apply does not put this back. Install a program’s package again, and take a file from a backup of ${host}.`,
      };
  return all.flatMap((installed): Symptom[] => {
    const lost = lostParts(view, host, installed);
    if (lost.length === 0) return [];
    const message = `${host} has lost ${joinWords(lost, 3)}: ${installed.effect}`;
    const found = finding('status.incomplete', 'error', message, {
      host,
      ...(isPlanned ? APPLY : byHand),
      ...insteadOfApply(plan),
    });
    return [lost.some((path) => path.startsWith(paths.pkiDirectory)) ? { ...found, part: 'certificate' } : found];
  });
}

/** The programs that tell their versions. The machine is only asked whether it has the others. */
const TOOLS = ['kubelet', 'kubeadm', 'containerd', 'runc'];

function lostParts(view: View, host: HostId, { signs, files = [], programs = [], timer }: Installed): string[] {
  const { desired, facts } = view;
  const [present, tools] = [factIfKnown(facts, host, 'files'), factIfKnown(facts, host, 'tools')];
  if (present === undefined || signs?.some((path) => fileExists(present, path)) === false) return [];
  const absent = factIfKnown(facts, host, 'machine')?.absentPrograms ?? [];
  const { software } = desired;
  const isGone = (program: string): boolean => {
    if (!TOOLS.includes(program) || tools === undefined) return absent.includes(program);
    // containerd's configuration names the bundle's runc, so the distribution's cannot stand in for it.
    const own = program === 'runc' && software.source === 'bundle' && programOf(software.bundle.manifest, program);
    return own ? tools.get(program)?.path !== own.install : !tools.has(program);
  };
  const lost = [
    ...files.filter((path) => !fileExists(present, path) || lostKubeletFiles(view, host).includes(path)),
    ...programs.filter(isGone).map((program) => `the program ${program}`),
  ];
  const unit = timer === undefined ? undefined : factIfKnown(facts, host, 'units')?.get(timer);
  return lost.length === 0 && unit !== undefined && unit.active !== 'active' ? [`${timer}, which is stopped`] : lost;
}

/** The user's own manifests are left out: an object that is missing there may just have been added to its file. */
function inCluster({ view, plan }: StatusInput): readonly Symptom[] {
  const { network, podNetwork, addons } = view.desired;
  const changes = liveCluster(view)?.changes;
  const missingIn = (manifests: readonly KubeManifest[]): readonly string[] =>
    manifests.flatMap(({ object }) =>
      changes?.get(keyOf(object))?.live === null ? [nameOfObject(refOf(object))] : [],
    );
  const found = (name: string, missing: readonly string[]): Symptom =>
    finding('status.incomplete', 'error', `${name} has lost ${joinWords(missing, 3)}`, {
      ...APPLY,
      ...insteadOfApply(plan),
    });
  const hadFlannel = podNetwork.isFlannel && appliedInventory(view)?.settings?.cni === 'flannel';
  const ofNetwork = hadFlannel ? missingIn(network) : [];
  return [
    ...(ofNetwork.length === 0
      ? []
      : [{ ...found('the pod network', ofNetwork), part: 'pod-network', isOwn: true } as const]),
    ...addons.flatMap(({ entry, manifests }) => {
      const missing = isAddonName(entry) ? missingIn(manifests) : [];
      return missing.length === 0 || missing.length === manifests.length ? [] : [found(`the add-on ${entry}`, missing)];
    }),
  ];
}
