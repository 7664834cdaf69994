import { programOf, sandboxImageOf } from '../../desired/bundle.ts';
import { lacksBundle } from '../../desired/operator-files.ts';
import { paths } from '../../desired/paths.ts';
import type { FilesFact } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import { compareVersions, minorOf } from '../../model/version.ts';
import { manifestImage } from '../../render/manifest.ts';
import { keepsRuntime } from '../../state/adoption/adopted-software.ts';
import { unbundledPolicies } from '../../state/network/policies.ts';
import { isKnownMachine } from '../../state/nodes/known-machine.ts';
import { isMarked } from '../../state/owner.ts';
import { containerdLacks, unfitContainerd } from '../../state/software/containerd-needs.ts';
import { isKeelsonsToWrite, isSomebodysConfig } from '../../state/software/containerd-owner.ts';
import { changeOn } from '../../state/software/workers-behind.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { ofEachKubelet, type Say, type Subject } from './types.ts';

export const runtime = ofEachKubelet('check.runtime', (subject, say) => {
  const { id, view, facts } = subject;
  if (facts.tools === undefined) return [];
  const { software, criSocket } = view.desired;
  if (!criSocket.includes('containerd')) {
    return [
      say(
        'warning',
        `${criSocket} is not containerd’s socket; keelson was tested only with containerd`,
        'Leave spec.runtime.criSocket out to use containerd.',
      ),
    ];
  }
  const program = facts.tools.get('containerd');
  const active = facts.units?.get('containerd.service')?.active === 'active';
  if (software.source === 'bundle') {
    const own = programOf(software.bundle.manifest, 'containerd')?.install;
    if (program === undefined || program.path === own || lacksBundle(view.desired.files)) return [];
    // This warning is skipped for a containerd service that keelson has not installed, because the plan already refuses to replace that service.
    if (facts.units?.get('containerd.service')?.loaded === true && !isOurUnit(facts.files)) return [];
    return [
      say(
        'warning',
        `${id} already has containerd ${sanitizedLine(program.version)} at ${sanitizedLine(program.path)}; the one in the bundle will run instead`,
        'Remove the other containerd, or set spec.software.source to preinstalled to keep it.',
      ),
    ];
  }
  const unfit = program === undefined ? null : unfitConfig(subject);
  if (unfit !== null) return [unfit];
  if (software.source === 'packages') {
    if (program === undefined || active) return [];
    return [
      say(
        'warning',
        `containerd is installed on ${id}, but does not run`,
        'On the machine, run systemctl status containerd to see why.',
      ),
    ];
  }
  if (program === undefined) return [say('error', `${id} has no containerd, but spec.software.source is preinstalled`)];
  return [
    active ? null : say('error', `containerd does not run on ${id}`, 'Start it: systemctl enable --now containerd.'),
  ];
});

function isOurUnit(files: FilesFact | undefined): boolean {
  return files !== undefined && isMarked(files, paths.containerdUnit);
}

/** Reports a containerd configuration that is unusable for a Kubernetes node, unless keelson will rewrite that configuration. */
function unfitConfig(subject: Subject): Finding | null {
  if (isLeftToPlan(subject)) return null;
  const lacks = containerdLacks(subject.view, subject.id).filter(({ code }) => code === 'check.runtime');
  return lacks.length === 0 ? null : unfitContainerd(subject.id, lacks);
}

export const cgroupDriver = ofEachKubelet('check.cgroup-driver', (subject, say) => {
  const { id, view, facts } = subject;
  const { software, config } = view.desired;
  const wanted = config.spec.runtime.cgroupDriver;
  if (software.source === 'bundle' && !keepsRuntime(view, id)) {
    if (wanted !== 'cgroupfs') return [];
    return [
      say(
        'error',
        `the kubelet on ${id} would use the cgroup driver cgroupfs, but the bundle’s containerd uses systemd`,
      ),
    ];
  }
  if (facts.runtime?.is !== 'containerd') return [];
  const { cgroupDriver: driver } = facts.runtime;
  const planned = isLeftToPlan(subject);
  if (planned && !isSomebodysConfig(facts.files?.text.get(paths.containerdConfig))) return [];
  if (wanted !== undefined && wanted !== driver) {
    if (planned) return [];
    return [say('error', `containerd on ${id} uses ${driver}; spec.runtime.cgroupDriver says ${wanted}`)];
  }
  if (driver === 'systemd') return [];
  return [say('warning', `containerd on ${id} uses cgroupfs: it and systemd would both manage the cgroups`)];
});

/**
 * Whether the preflight checks leave containerd's configuration to the planner. This applies to nodes that get containerd from a package. There, either keelson
 * writes the configuration, or the plan reports what the user's own configuration lacks.
 */
function isLeftToPlan({ id, node, view, facts }: Subject): boolean {
  if (view.desired.software.source !== 'packages' || node === null) return false;
  return !isKnownMachine(view, id) || isKeelsonsToWrite(facts.files?.text.get(paths.containerdConfig));
}

/**
 * Finds machines on which root may not lower oom_score_adj. etcd's pod needs a lower value than containerd has, so the pod would never start, and the bootstrap
 * would time out.
 */
export const oomScore = ofEachKubelet('check.oom-score', (subject, say) => {
  const { id, node, view } = subject;
  // A containerd from the bundle needs no check, because keelson adapts its configuration to the machine.
  if (view.desired.software.source === 'bundle' || isLeftToPlan(subject)) return [];
  if (!containerdLacks(view, id).some(({ code }) => code === 'check.oom-score')) return [];
  const pods = node === null ? 'pod of etcd' : 'system pod';
  return [say('error', `root on ${id} may not lower oom_score_adj, but containerd tries to: no ${pods} would start`)];
});

export const versions = ofEachKubelet('check.versions', (subject, say) => {
  const { id, view, facts } = subject;
  if (facts.tools === undefined) return [];
  const wanted = view.desired.config.spec.kubernetesVersion.replace(/^v/, '');
  const kubelet = facts.tools.get('kubelet');
  const kubeadm = facts.tools.get('kubeadm');
  const { software } = view.desired;
  if (software.source === 'bundle') {
    return (['kubelet', 'kubeadm'] as const).map((name) => {
      const found = facts.tools?.get(name);
      const own = programOf(software.bundle.manifest, name)?.install;
      if (found === undefined || found.path === own || lacksBundle(view.desired.files)) return null;
      return say(
        'warning',
        `${id} already has ${name} ${sanitizedLine(found.version)} at ${sanitizedLine(found.path)}; the bundle’s will be used, at ${own ?? 'its own place'}`,
        `Remove the other ${name}, so that nobody runs the wrong version.`,
      );
    });
  }
  // During an upgrade the installed versions may differ from cluster.yaml. The plan installs the new version, or reports what is missing for it.
  if (changeOn(view, id) !== null) return [];
  if (software.source === 'packages') {
    return [kubelet, kubeadm].map((found) => {
      if (found === undefined || compareVersions(found.version, wanted) <= 0) return null;
      return say(
        'error',
        `${sanitizedLine(found.path)} on ${id} is ${sanitizedLine(found.version)}; ${facts.machine?.missingTools.includes('apt-get') ? 'dnf' : 'apt'} does not replace it with the older ${wanted}`,
        'Remove the newer packages first, or change spec.kubernetesVersion.',
      );
    });
  }
  const missing = [kubelet === undefined ? 'kubelet' : '', kubeadm === undefined ? 'kubeadm' : ''].filter(
    (name) => name !== '',
  );
  return [
    missing.length > 0
      ? say('error', `${id} has no ${missing.join(' and no ')}, but spec.software.source is preinstalled`)
      : null,
    kubelet !== undefined && kubelet.version !== wanted
      ? say('error', `the kubelet on ${id} is ${sanitizedLine(kubelet.version)}; spec.kubernetesVersion is ${wanted}`)
      : null,
    kubeadm === undefined ? null : kubeadmFinding(subject, kubeadm.version, wanted, say),
  ];
});

/** Reports a kubeadm whose version differs from the wanted one. kubeadm supports kubelets of its own minor version and of the previous one. */
function kubeadmFinding(
  { id }: Subject,
  version: string,
  wanted: string,
  say: Parameters<Parameters<typeof ofEachKubelet>[1]>[1],
) {
  if (version === wanted) return null;
  const ahead = minorOf(version) - minorOf(wanted);
  if (ahead === 0 || ahead === 1) {
    return say(
      'warning',
      `kubeadm on ${id} is ${sanitizedLine(version)}; its manifest may differ from that of ${wanted}`,
    );
  }
  return say(
    'error',
    `kubeadm on ${id} is ${sanitizedLine(version)}; it cannot manage ${wanted}, only its own minor version and the one below`,
  );
}

/** Returns the images that kubeadm and its add-ons need on a node. Each image is given by the last part of its name. */
function programsOf({ member, node }: Subject): string[] {
  if (node === null) return [];
  if (node.role === 'worker') return ['kube-proxy', 'pause'];
  const own = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy', 'coredns', 'pause'];
  return member === null ? own : [...own, 'etcd'];
}

function ofNode(subject: Subject, say: Say): (Finding | null)[] {
  const { id, view, facts } = subject;
  const { software, config } = view.desired;
  const lackingIn = (names: readonly string[]): string[] =>
    programsOf(subject).filter((program) => !names.some((name) => name.includes(`/${program}:`)));
  if (software.source === 'bundle') {
    const lacking = lackingIn(software.bundle.manifest.images.map((image) => image.name));
    const policies = unbundledPolicies(view, [id]);
    if (lacking.length === 0) return [policies && say('error', policies.message, policies.action)];
    return [say('error', `the bundle holds no image of ${joinWords(lacking, 8)}, which ${id} needs`)];
  }
  // `images` is undefined when the list of images could not be read.
  const missing = facts.images === undefined ? [] : lackingIn(facts.images ?? []);
  if (missing.length === 0) return [];
  const registry = config.spec.controlPlane?.imageRepository?.split('/')[0] ?? 'registry.k8s.io';
  return [
    say(
      'info',
      `${id} does not have the images of ${joinWords(missing, 8)} yet: its runtime will pull them`,
      `Check that the machine reaches ${sanitizedLine(registry)}, or load the images with ctr -n k8s.io images import.`,
    ),
  ];
}

export const images = ofEachKubelet('check.images', (subject, say) => {
  const { id, view, facts } = subject;
  if (lacksBundle(view.desired.files)) return [];
  if (subject.node !== null) return ofNode(subject, say);
  if (facts.manifests === undefined) return [];
  const made = [facts.manifests.running, facts.manifests.founding].find((m) => m.is === 'made');
  const etcd = made?.is === 'made' ? manifestImage(made.text) : null;
  const { software } = view.desired;
  if (software.source === 'bundle') {
    const { manifest } = software.bundle;
    const names = manifest.images.map((image) => image.name);
    return [
      etcd !== null && !names.includes(etcd)
        ? say('error', `kubeadm on ${id} asks for ${sanitizedLine(etcd)}; the bundle holds ${joinWords(names)}`)
        : null,
      sandboxImageOf(manifest) === undefined
        ? say('error', 'the bundle holds no pause image, which every pod needs')
        : null,
    ];
  }
  const sandbox =
    facts.runtime?.is === 'containerd' && facts.runtime.sandboxImage !== '' ? facts.runtime.sandboxImage : null;
  const present = facts.images ?? [];
  const missing = [etcd, sandbox].filter((name) => name !== null).filter((name) => !present.includes(name));
  if (missing.length === 0) return [];
  const registries = [...new Set(missing.map((name) => name.split('/')[0] ?? ''))];
  return [
    say(
      'info',
      `${id} does not have ${joinWords(missing.map(sanitizedLine))} yet: its runtime will pull ${missing.length === 1 ? 'it' : 'them'}`,
      `Check that the machine reaches ${joinWords(registries.map(sanitizedLine))}, or load the images with ctr -n k8s.io images import.`,
    ),
  ];
});
