import type { Finding } from '../../model/finding.ts';
import { sortFindings } from '../finding.ts';
import { diskSpace, fileSystem } from '../preflight/disk.ts';
import { cgroupVersion } from '../preflight/platform.ts';
import { advice } from './advice.ts';
import { certificates } from './certificates.ts';
import { deprecated } from './deprecated.ts';
import { drains } from './drains.ts';
import { etcdLogs, etcdVersion } from './etcd-version.ts';
import { health } from './health.ts';
import { images, restoreImages } from './images.ts';
import { rehearsal } from './rehearsal.ts';
import { runtime } from './runtime.ts';
import { settings } from './settings.ts';
import type { UpgradeCheck, UpgradeInput } from './types.ts';

/** Runs the preflight checks that also apply to an upgrade. */
const machines: UpgradeCheck = ({ view, facts }) =>
  [diskSpace, fileSystem, cgroupVersion].flatMap((check) => check.judge({ view, preflight: facts.machines }));

const allChecks: readonly UpgradeCheck[] = [
  health,
  settings,
  etcdVersion,
  etcdLogs,
  machines,
  runtime,
  images,
  restoreImages,
  certificates,
  drains,
  rehearsal,
  deprecated,
  advice,
];

/** A trial changes no kubelet and no etcd, and drains nothing. Its plan repairs broken components first, and the safety rules guard each restart. */
export const trialChecks: readonly UpgradeCheck[] = [settings, machines, deprecated, advice];

/** Returns the findings of the checks that run before a Kubernetes upgrade, errors first. */
export function upgradeFindings(input: UpgradeInput, checks = allChecks): readonly Finding[] {
  const hosts = input.view.desired.machines.map(({ id }) => id);
  return sortFindings(
    checks.flatMap((check) => check(input)),
    hosts,
  );
}
