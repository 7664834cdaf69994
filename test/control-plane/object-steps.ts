import { readKubeManifests } from '../../src/config/fields/kube-manifests.ts';
import { desire } from '../../src/desired/desire.ts';
import type { OperatorFiles } from '../../src/desired/operator-files.ts';
import { readKube } from '../../src/facts/kube.ts';
import { withDryRuns } from '../../src/facts/kube-dry-runs.ts';
import { withPreviews } from '../../src/facts/release-preview.ts';
import type { View } from '../../src/facts/types.ts';
import { OPERATOR } from '../../src/model/ids.ts';
import type { KubeObject } from '../../src/model/kube-object.ts';
import { systemClock as clock } from '../../src/operations/open/local.ts';
import type { Step, StepVerdict } from '../../src/steps/lib/types.ts';
import { STACKED } from '../../src/testing/views/nodes.ts';
import { known, openVault, scene } from '../../src/testing/views/scene.ts';
import { worldWith } from '../../src/testing/world.ts';
import type { Servers } from './servers.ts';

/** A step that applies objects, for one cluster.yaml. Each call reads the cluster again. */
export interface ObjectStep {
  readonly view: () => Promise<View>;
  readonly check: () => Promise<StepVerdict>;
  /** Returns the step's lines in the plan, or its refusal. */
  readonly plan: () => Promise<string[]>;
  /** Runs the step, and throws if it is still needed afterwards. */
  readonly apply: (note?: (text: string) => void) => Promise<void>;
}

/** `spec` has further fields of cluster.yaml. `own` has the objects of ./own.yaml: the first is in line 1, the second in line 3, and so on. */
export function objectStep(
  { api, call }: Pick<Servers, 'api' | 'call'>,
  kind: Step,
  spec: object,
  own: readonly KubeObject[] = [],
  charts: OperatorFiles['charts'] = {},
  params: object = {},
): ObjectStep {
  const vault = openVault('handed-over');
  const { view: blind } = scene({
    hosts: [{ name: call.on, address: '10.77.0.1', role: 'control-plane' }],
    spec: [STACKED, ...Object.entries(spec).map(([field, value]) => `  ${field}: ${JSON.stringify(value)}`)].join('\n'),
    vault,
  });
  const { config, software } = blind.desired;
  const listed = readKubeManifests(own.map((object) => JSON.stringify(object)).join('\n---\n'), './own.yaml');
  const files =
    config.spec.network.cni.manifests.length > 0
      ? { manifests: listed, patches: {} }
      : { manifests: [], patches: {}, addons: { './own.yaml': listed } };
  const desired = desire(config, vault, software, null, { ...files, charts });
  const step = kind.bind(params, OPERATOR);
  const view = async (): Promise<View> => {
    const tried = await withDryRuns(await readKube(desired, api, call.signal), null, api, call.signal);
    const kube = await withPreviews(tried, null, desired.releases, api, call.signal);
    if (kube.cluster === null) throw new Error('keelson sees no cluster');
    return { desired, facts: { ...blind.facts, kube: known(kube) } };
  };
  const check = async () => step.judge(await view());
  const plan = async (): Promise<string[]> => {
    const found = await check();
    if (found.is === 'blocked') return [`${found.finding.code}: ${found.finding.message}`];
    return found.is === 'needed' ? found.changes.map(({ summary }) => summary) : [];
  };
  const apply: ObjectStep['apply'] = async (note = () => {}) => {
    await step.apply(worldWith({ kube: api, clock, note }), await view());
    const left = await plan();
    if (left.length > 0) throw new Error(`the step is still needed: ${left.join('; ')}`);
  };
  return { view, check, plan, apply };
}
