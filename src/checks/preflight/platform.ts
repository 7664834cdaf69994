import { bundleIn } from '../../desired/bundle.ts';
import { kubeletOf } from '../../desired/kubelet.ts';
import { lacksBundle } from '../../desired/operator-files.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { size } from '../../model/text.ts';
import { minorOf } from '../../model/version.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { undoneAtBoot } from '../../state/nodes/next-boot.ts';
import { joinWords, sanitizedLine, span } from '../text.ts';
import {
  type Check,
  hasJoined,
  isIgnored,
  isOurs,
  ofEachHost,
  ofEachKubelet,
  type Subject,
  subjects,
} from './types.ts';

export const systemd = ofEachHost('check.systemd', ({ id, facts }, say) => [
  facts.machine?.systemd === '' ? say('error', `${id} does not run systemd`) : null,
]);

/** Maps the architectures of `uname -m` to Go's names. */
export const ARCHITECTURES: Readonly<Record<string, string>> = { x86_64: 'amd64', aarch64: 'arm64' };

export const architecture = ofEachHost('check.architecture', ({ id, view, facts }, say) => {
  if (facts.machine === undefined) return [];
  const bundle = bundleIn(view.desired.software);
  const own = ARCHITECTURES[facts.machine.architecture];
  if (own === undefined)
    return [say('error', `${id} is ${sanitizedLine(facts.machine.architecture)}; keelson supports amd64 and arm64`)];
  if (bundle === undefined || lacksBundle(view.desired.files) || bundle.manifest.architecture === own) return [];
  return [say('error', `${id} is ${own}; the bundle is for ${bundle.manifest.architecture}`)];
});

const TESTED = { id: 'debian', versions: ['12', '13'] };
const WITH_APT = ['debian', 'ubuntu'];
/** The package managers. They are not reported as missing tools: a machine needs only one of them, and the check `operatingSystem` verifies that. */
const ONLY_FOR_PACKAGES = ['apt-get', 'dnf'];
/**
 * The oldest version of each Linux distribution that can run the bundle's runc. That runc was built on Debian 12 and needs glibc 2.34. The versions for the Red
 * Hat family come from https://github.com/pypa/manylinux, whose base images are named after their glibc version.
 */
const STARTS_RUNC: Readonly<Record<string, number>> = {
  debian: 12,
  ubuntu: 22.04,
  rhel: 9,
  centos: 9,
  rocky: 9,
  almalinux: 9,
  ol: 9,
};

export const operatingSystem = ofEachHost('check.os', ({ id, view, facts }, say) => {
  if (facts.machine === undefined) return [];
  const { os, missingTools } = facts.machine;
  const name = sanitizedLine(os.name) || 'a system without a name';
  if (view.desired.software.source === 'packages' && ONLY_FOR_PACKAGES.every((tool) => missingTools.includes(tool))) {
    return [
      say('error', `${id} runs ${name}, which has neither apt-get nor dnf, but spec.software.source is packages`),
    ];
  }
  // A system without a version number does not count as old. Debian's next release has no number yet, and its C library is new enough for runc.
  const isOld = os.version !== '' && Number(os.version) < (STARTS_RUNC[os.id] ?? 0);
  if (view.desired.software.source === 'bundle' && isOld) {
    return [
      say('error', `${id} runs ${name}, on which the bundle’s runc does not start`, 'Use a newer system, or packages.'),
    ];
  }
  if (os.id === TESTED.id && TESTED.versions.includes(os.version)) return [];
  return [
    say(WITH_APT.includes(os.id) ? 'info' : 'warning', `${id} runs ${name}; keelson is tested on Debian 12 and 13`),
  ];
});

/** Programs that only the preflight checks use. keelson can manage a machine without them. */
const ONLY_FOR_CHECKS = ['ss', 'systemd-socket-activate'];

export const tools = ofEachHost('check.tools', ({ id, view, facts, preflight }, say) => {
  const lacks = [...(facts.machine?.missingTools ?? []), ...(preflight.fitness?.lacks ?? [])];
  const missing = lacks.filter((tool) => !ONLY_FOR_PACKAGES.includes(tool) && tool !== 'iptables');
  // A missing iptables is no problem with `source: packages`, because it is installed as a dependency of the kubelet's package.
  const lacksIptables = lacks.includes('iptables') && view.desired.software.source !== 'packages';
  const needed = missing.filter((tool) => !ONLY_FOR_CHECKS.includes(tool));
  const helpful = missing.filter((tool) => ONLY_FOR_CHECKS.includes(tool));
  return [
    needed.length > 0 ? say('error', `${id} lacks ${joinWords(needed, 20)}`) : null,
    helpful.length > 0
      ? say(
          'warning',
          `${id} lacks ${joinWords(helpful)}: ports, or connections between machines, are not checked there`,
        )
      : null,
    lacksIptables
      ? say('warning', `${id} lacks iptables: keelson reset cannot remove the rules for Services there`)
      : null,
  ];
});

/**
 * The first minor version whose kubelet does not start with cgroup v1 unless `failCgroupV1: false` is set. kubeadm also refuses a machine with cgroup v1,
 * unless that preflight check is ignored. Source: validators/cgroup_validator_linux.go of k8s.io/system-validators.
 */
export const REFUSES_CGROUP_V1 = 35;
const KUBELET_TAKES_V1 = 'kubelet: { failCgroupV1: false }';
const KUBEADM_TAKES_V1 = 'kubeadm: { ignorePreflightErrors: [SystemVerification] }';

export const cgroupVersion = ofEachKubelet('check.cgroup', (subject, say) => {
  const { id, view, facts, node } = subject;
  if (facts.machine?.cgroup !== 1) return [];
  const { kubernetesVersion } = view.desired.config.spec;
  const refuses = minorOf(kubernetesVersion) >= REFUSES_CGROUP_V1;
  const byKubelet = refuses && kubeletOf(view.desired, id).failCgroupV1 !== false;
  const byKubeadm = refuses && node !== null && !hasJoined(subject) && !isIgnored(subject, 'SystemVerification');
  if (byKubelet || byKubeadm) {
    const missing = [...(byKubelet ? [KUBELET_TAKES_V1] : []), ...(byKubeadm ? [KUBEADM_TAKES_V1] : [])];
    const effect = byKubelet
      ? `with which the kubelet ${kubernetesVersion} does not start`
      : `with which kubeadm ${kubernetesVersion} refuses a machine`;
    return [
      say(
        'error',
        `${id} uses cgroup v1, ${effect}`,
        `Write ${joinWords(missing)} under spec in cluster.yaml, or boot the machine with cgroup v2 (systemd.unified_cgroup_hierarchy=1).`,
      ),
    ];
  }
  return [
    say(
      'warning',
      `${id} uses cgroup v1, which later kubelets do not support`,
      'The version in cluster.yaml works with it. Boot the machine with cgroup v2 before you upgrade to a later version.',
    ),
  ];
});

export const swap = ofEachKubelet('check.swap', (subject, say) => {
  const { id, member, view, facts } = subject;
  const bytes = (facts.machine?.swapKiB ?? 0) * 1024;
  if (bytes === 0) return comes(subject, 'check.swap');
  if (kubeletOf(view.desired, id).failSwapOn !== false) {
    return [say('error', `${id} has ${size(bytes)} of swap, with which the kubelet does not start`)];
  }
  if (member === null) {
    const message = `${id} has ${size(bytes)} of swap: pods there may become slow without any error`;
    return [say('info', message, 'Turn swap off, or limit what pods may use of it (spec.kubelet.memorySwap).')];
  }
  return [
    say(
      'info',
      `${id} has ${size(bytes)} of swap: an etcd that is swapped out misses heartbeats`,
      'Turn swap off where etcd runs.',
    ),
  ];
});

export const afterNextBoot = ofEachKubelet('check.next-boot', (subject) => comes(subject, 'check.next-boot'));

/**
 * Finds settings that would change at the next boot. This is an error on a new machine, and a warning on a machine that is already in the cluster. `keelson
 * status` reports these settings too.
 */
function comes(subject: Subject, code: ErrorCode): readonly Finding[] {
  const found = undoneAtBoot(subject.view, subject.id).filter((one) => one.code === code);
  return found.map((one) => (isOurs(subject) ? one : { ...one, severity: 'error' }));
}

export const hostname: Check = {
  code: 'check.hostname',
  judge: (input) => {
    const names = new Set<string>(input.view.desired.machines.map((m) => m.id));
    return subjects(input).flatMap(({ id, facts }) => {
      if (facts.machine === undefined) return [];
      const full = facts.machine.hostname.toLowerCase();
      const own = names.has(full) ? full : full.replace(/\..*$/, '');
      if (own === id || full === id.replace(/\..*$/, '')) return [];
      if (names.has(own)) {
        return [
          finding(
            'check.hostname',
            'warning',
            `the host name of ${id} is ${own}, which is the name of another machine in cluster.yaml`,
            { host: id },
          ),
        ];
      }
      return [
        finding(
          'check.hostname',
          'info',
          `the host name of ${id} is ${sanitizedLine(facts.machine.hostname) || 'empty'}, which differs from its name in cluster.yaml`,
          { host: id },
        ),
      ];
    });
  },
};

interface Limits {
  warnMs: number;
  refuseMs: number;
}
/**
 * Limits for the clock skew between a machine and the computer that runs keelson. That computer's clock sets the dates in certificates. The limits are strict
 * before the bootstrap, because a clock can then be corrected without risk.
 */
const BEFORE_BOOTSTRAP: Limits = { warnMs: 1_000, refuseMs: 30_000 };
const RUNNING: Limits = { warnMs: 30_000, refuseMs: 300_000 };

export const clock = ofEachHost('check.clock', ({ id, view, preflight }, say) => {
  if (preflight.clock === undefined) return [];
  const { earliestMs, latestMs } = preflight.clock;
  const { warnMs, refuseMs } = isBootstrapped(view.desired.cluster.phase) ? RUNNING : BEFORE_BOOTSTRAP;
  // The clock skew is measured as a range. `certainMs` is the value in that range that is closest to zero.
  const certainMs = earliestMs > 0 ? earliestMs : Math.min(latestMs, 0);
  if (Math.abs(certainMs) <= warnMs) return [];
  const refused = Math.abs(certainMs) > refuseMs;
  const where = `${span(certainMs)} ${certainMs > 0 ? 'ahead of' : 'behind'} this computer’s`;
  return [
    say(
      refused ? 'error' : 'warning',
      `the clock of ${id} is ${where}; more than ${span(refused ? refuseMs : warnMs)} is ${refused ? 'refused' : 'too much'}`,
    ),
  ];
});
