import { configDigest } from '../../../src/config/digest.ts';
import type { ClusterConfig } from '../../../src/config/schema.ts';
import type { ApplyRequest } from '../../../src/operations/apply.ts';
import type { PlanReport } from '../../../src/operations/reports/plan-report.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { type ApplyOptions, apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { present } from '../sim/versions.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

export const OLD = 'v1.35.4';
export const NEW = 'v1.36.3';
const HOURS = 12 * 3_600_000;

type Spec = ClusterConfig['spec'];

export interface Command extends Pick<ApplyOptions, 'intent' | 'cancel' | 'approved'> {
  /** The version in cluster.yaml; by default the new one for `apply`, and the old one for `reboot`. */
  version?: string;
  upgrade?: Spec['upgrade'];
  kubelet?: Spec['kubelet'];
  /** Returns what cluster.yaml says about a machine besides. */
  host?: (name: string) => Partial<Spec['hosts'][number]>;
  request?: Partial<ApplyRequest>;
  onCall?: () => void;
}

export interface Busy {
  sim: SimCluster;
  /** Runs `keelson apply`, or the command of `intent`. Returns its end as `done` or `CODE: MESSAGE`. */
  run: (command?: Command) => Promise<string>;
  /** The plans that the commands have shown. */
  shown: PlanReport[];
  /** Returns the nodes whose kubelet has the new version. */
  upgraded: () => readonly string[];
}

/** Returns a running cluster of the old version. */
export async function oldCluster(text: string): Promise<Busy> {
  const at = (version: string): Shape => ({ ...shapeOf(text, 'bundle'), version });
  const sim = await runningCluster(at(OLD), 1);
  const shown: PlanReport[] = [];
  return {
    sim,
    shown,
    run: async ({ version, upgrade, kubelet, host = () => ({}), request, onCall = () => {}, ...options } = {}) => {
      const shape = at(version ?? (options.intent === undefined ? NEW : OLD));
      const plain = subjectOf(shape);
      const hosts = plain.config.spec.hosts.map((one) => ({ ...one, ...host(one.name) }));
      const config = {
        ...plain.config,
        spec: { ...plain.config.spec, hosts, ...(upgrade && { upgrade }), ...(kubelet && { kubelet }) },
      };
      const subject = { ...plain, config, configDigest: configDigest(config) };
      sim.reconfigure(config, subject.software);
      const asked = { ...options, subject, request: { plan: (report: PlanReport) => shown.push(report), ...request } };
      const end = await sim.clock.drive(apply(sim.process({ onCall }), shape, asked), HOURS);
      await sim.clock.advance(20_000);
      return describeApplied(end);
    },
    upgraded: () =>
      (present(sim)?.all('Node') ?? [])
        .filter(({ status }) => Object(status).nodeInfo?.kubeletVersion === NEW)
        .map(({ metadata }) => metadata.name)
        .toSorted(),
  };
}
