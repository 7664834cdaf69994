import { paths } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import { finding } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { commandText } from '../../../model/shell-word.ts';
import { parsedFields, sameValue } from '../../../render/fields.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { isListedNode } from '../../../state/nodes/known-machine.ts';
import { contradictedCheckpoints } from '../../../state/nodes/kubelet-checkpoints.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses kubelet settings that contradict a kubelet checkpoint file on a dedicated etcd machine. Nodes are not refused, because a step drains the node and
 * removes the file.
 */
export const kubeletCheckpoints: PlanRefusal = (view) => {
  const found = view.desired.machines.flatMap(({ id }) => conflictOn(view, id) ?? []);
  return [...Map.groupBy(found, ({ action }) => action)].map(([action, same]) => {
    const hosts = same.map(({ on }) => on).join(', ');
    const message = `the kubelet on ${hosts} would exit with the new ${same[0]?.fields}, because the checkpoint file of its CPU or memory manager was written for the old settings`;
    return finding('change.setting', 'error', message, { action });
  });
};

function conflictOn(view: View, on: HostId): { on: HostId; fields: string; action: string } | null {
  const files = factIfKnown(view.facts, on, 'files');
  if (files === undefined || isListedNode(view, on)) return null;
  const [path, wanted] = [paths.kubeletConfig, view.desired.config.spec.kubelet];
  const found = contradictedCheckpoints(files, path, wanted);
  if (found.length === 0) return null;
  const present = parsedFields(files.text.get(path) ?? '') ?? {};
  // The kubelet validates these fields together, so the user has to change all of them.
  const names = TOGETHER.filter((name) => !sameValue(present[name], wanted[name]));
  const edits = names.map((name) =>
    wanted[name] === undefined ? `delete ${name}` : `set ${name}: ${JSON.stringify(wanted[name])}`,
  );
  const steps = [
    `On the machine, run systemctl stop kubelet, and rm ${commandText(...found)}`,
    `In ${path}, ${edits.join(', ')}`,
    'Run systemctl start kubelet',
  ];
  const action = `Restore the old value. Or change one machine at a time by hand. ${steps.map((step, n) => `(${n + 1}) ${step}.`).join(' ')} Then run keelson apply.`;
  return { on, fields: names.map((name) => `spec.kubelet.${name}`).join(', '), action };
}

const TOGETHER = [
  'cpuManagerPolicy',
  'cpuManagerPolicyOptions',
  'memoryManagerPolicy',
  'reservedSystemCPUs',
  'reservedMemory',
  'kubeReserved',
  'systemReserved',
  'evictionHard',
];
