import { KUBELET } from '../../../desired/units.ts';
import { factOf } from '../../../state/fact.ts';
import { flagsWithNodeName, wrongNodeName } from '../../../state/nodes/kubelet-flags.ts';
import { fileChanges, verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { defineStep } from '../../lib/types.ts';
import { runningConfig } from './node-kubelet.ts';
import { restartKubelet } from './restart-kubelet.ts';

/** Adds the node's name to the flags of a kubelet that has joined without it. The kubelet restarts only if it already runs under a wrong node name. */
export const nodeName = defineStep({
  kind: 'node-name',
  traits: { putsBack: true, mayWait: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 10_000,
  stops: (_params, view, on) =>
    view.desired.controlPlanes.has(on) && wrongNodeName(view, on) !== null ? ['kube-apiserver'] : [],
  title: (_params, on) => `make the node name of ${on} independent of its host name`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, { on, fact: 'node' }, 'vault'],
  judge: (_params, view, on) => {
    const file = flagsWithNodeName(view, on);
    const changes = file === null ? [] : fileChanges(factOf(view, on, 'files'), file);
    const wrongName = wrongNodeName(view, on);
    if (wrongName === null) return verdictFor(changes);
    const summary = `restart ${KUBELET}, which runs under the new host name ${wrongName}; this may replace static pods`;
    return verdictFor([...changes, { summary }], view.desired.controlPlanes.has(on) ? 'disruptive' : 'safe');
  },
  apply: async (_params, ctx, view, on) => {
    const file = flagsWithNodeName(view, on);
    if (file !== null) await placeFiles(ctx, view, on, [file]);
    if (wrongNodeName(view, on) !== null) await restartKubelet(ctx, view, on, runningConfig(view, on));
  },
});
