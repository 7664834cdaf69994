import { type Cause, missingImage } from './component-cause.ts';

/** A failed preflight check of kubeadm: kubeadm's name for the check, and the reason. */
export interface FailedCheck {
  name: string;
  why: string;
}

/**
 * The advice for each preflight check. `found` is the variable part of the check's name, such as the port in `Port-6443`. The names come from
 * cmd/kubeadm/app/preflight/checks.go in Kubernetes.
 */
const ADVICE: readonly (readonly [
  name: RegExp,
  advice: (host: string, check: FailedCheck, found: string) => string,
])[] = [
  [/^Port-(\d+)$/, (host, _check, port) => `Stop the program that uses port ${port} on ${host}: ss -ltnp shows it.`],
  [
    /^(?:FileAvailable|DirAvailable)-/,
    (host) =>
      `If nobody needs what runs on ${host}, run kubeadm reset there. Otherwise use another machine for the cluster.`,
  ],
  [/^FileExisting-(.+)$/, (host, _check, program) => `Install ${program.replace(/^-/, '/')} on ${host}.`],
  [/^FileContent-/, (host) => `Set this kernel parameter on ${host} with sysctl, and in a file in /etc/sysctl.d.`],
  [/^ImagePull$/, (host, { why }) => missingImage(why, 'the control plane', host).action],
  [
    /^(?:CRI|ContainerRuntimeVersion)$/,
    (host) => `To see why the container runtime does not answer, run systemctl status containerd on ${host}.`,
  ],
  [/^(?:NumCPU|Mem)$/, (host) => `Give ${host} more CPUs or memory, as the check says.`],
  [
    /^Swap$/,
    (host) =>
      `Turn swap off on ${host} (swapoff -a, and its line in /etc/fstab), or set spec.kubelet.failSwapOn: false.`,
  ],
  [/^SystemVerification$/, (host) => `The output names what the kernel or the control groups of ${host} lack.`],
  [
    /^Hostname$/,
    (host) => `Give ${host} a host name of lower-case letters, digits, dots and hyphens that it can resolve.`,
  ],
  [
    /^(?:KubeletVersion|KubernetesVersion)$/,
    (host) => `Install kubelet and kubeadm on ${host} in versions that fit spec.kubernetesVersion.`,
  ],
  [/^ExternalEtcd/, (host) => `Check that ${host} reaches each member of etcd: keelson status lists them.`],
  [
    /^CoreDNS/,
    () =>
      'If you manage CoreDNS yourself, set spec.upgrade.skipCoreDNS: true. Otherwise run a version of CoreDNS that kubeadm knows, and check that the new version has the plugins of your Corefile.',
  ],
  [
    /^CreateJob$/,
    () => 'Let admission policies and quotas accept a Job in kube-system, and check that a node can run its pod.',
  ],
  [/^Service-/, (host) => `Enable that service on ${host}.`],
  [/^Firewalld$/, (host) => `In the firewall of ${host}, open the ports that the check names.`],
];

/** Returns the failed checks. The check of the Corefile lists the unknown plugins on a second line. */
export function failedChecks(output: string): FailedCheck[] {
  return [...output.matchAll(/\[ERROR ([^\]\s]+)\]: (.+:\n\[Plugin .+|.+)/g)].map(([, name = '', why = '']) => ({
    name,
    why: why.replace('\n', ' '),
  }));
}

interface PreflightFailure extends Cause {
  /**
   * The code is `kubeadm.component` when only image pulls have failed. keelson does not retry kubeadm for this code, because kubeadm has already tried each
   * pull several times.
   */
  code: 'kubeadm.preflight' | 'kubeadm.component';
}

/** Returns the failed preflight checks in kubeadm's output as one error with advice; null when no check has failed. */
export function preflightFailure(output: string, host = ''): PreflightFailure | null {
  const checks = failedChecks(output);
  if (checks.length === 0) return null;
  const advice = [...new Set(checks.map((check) => adviceFor(check, host)))].filter((text) => text !== '');
  const names = [...new Set(checks.map(({ name }) => name))].filter((name) => name !== 'ImagePull');
  // If CoreDNSMigration fails, the advice does not offer to ignore the CoreDNS checks, because kubeadm's CoreDNS phase would fail too.
  const ignorable = names.includes('CoreDNSMigration') ? names.filter((name) => !name.startsWith('CoreDNS')) : names;
  const ignore =
    ignorable.length === 0
      ? ''
      : `To ignore the check, add ${ignorable.join(', ')} to spec.kubeadm.ignorePreflightErrors.`;
  return {
    code: names.length === 0 ? 'kubeadm.component' : 'kubeadm.preflight',
    message: checks.map((check) => `${check.name}: ${told(check, host)}`).join('; '),
    action: [...advice, ignore].filter((text) => text !== '').join(' '),
  };
}

function adviceFor(check: FailedCheck, host: string): string {
  for (const [name, advice] of ADVICE) {
    const match = name.exec(check.name);
    if (match !== null) return advice(host, check, match[1] ?? '');
  }
  return 'Change the machine so that it passes the check.';
}

function told({ name, why }: FailedCheck, host: string): string {
  return name === 'ImagePull' ? missingImage(why, 'for the control plane', host).message : why;
}
