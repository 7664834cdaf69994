import { type Component, kubeconfigsOf, renewableKubeconfigs, staticPodComponents } from '../desired/components.ts';
import { mayBeNode } from '../desired/managed.ts';
import { nodeSysctls, ownModules } from '../desired/node-system.ts';
import { paths } from '../desired/paths.ts';
import type { Answer } from '../ports/answer.ts';
import { certificatesIn, nodeState } from '../ports/commands/kubeadm/kubeadm.ts';
import { parseTexts } from './files.ts';
import { isDamagedKubeletFile } from './kubelet-files.ts';
import { defineProbe, keyValues } from './probe.ts';
import type { NodeFact } from './types.ts';

/** Reads the files that kubeadm has left on a machine, and the kernel settings that a node needs. On machines with other roles no command runs. */
export const nodeProbe = defineProbe<NodeFact | null>({
  commands: (desired, on) => {
    if (!mayBeNode(desired, on)) return [];
    const state = nodeState(
      nodeSysctls(desired, on).map(([name]) => name),
      ownModules(desired, on),
    );
    return desired.controlPlanes.has(on) ? [state, certificatesIn(kubeconfigsOf(desired).map(pathOf))] : [state];
  },
  parse: ([answer, certificates]) => (answer === undefined ? null : nodeIn(answer, certificates)),
});

const pathOf = (name: string): string => `/etc/kubernetes/${name}.conf`;

/** Maps the path of each kubeconfig in /etc/kubernetes to its name, without `.conf`. */
const kubeconfigs = new Map(renewableKubeconfigs.map((name) => [pathOf(name), name]));

/** Parses the answers to `nodeState`, and to `certificatesIn` for the kubeconfigs. */
export function nodeIn({ stdout }: Answer, certificates?: Answer): NodeFact {
  const found = keyValues(stdout);
  const sysctls = (found.get('sysctl') ?? []).map((pair): [string, string] => {
    const at = pair.indexOf('=');
    return [pair.slice(0, at), pair.slice(at + 1)];
  });
  const outline = found.get('kubeletKubeconfig')?.join('\n');
  const isDamaged = outline !== undefined && isDamagedKubeletFile(paths.kubeletKubeconfig, outline);
  const [authorities = [], servers = []] = ['authority', 'serverOf'].map((key) =>
    found.get(key)?.filter((line) => !(isDamaged && line.startsWith('kubelet|'))),
  );
  return {
    kubeconfigs: new Set(found.get('kubeconfig')),
    kubeconfigCertificates: new Map([
      ...[...parseTexts(certificates?.stdout ?? '')].map(([path, pem]): [string, string] => [
        kubeconfigs.get(path) ?? path,
        pem,
      ]),
      ...(found.get('kubeletCertificateText') ?? []).map((lines): [string, string] => ['kubelet', pemOf(lines)]),
    ]),
    ...authoritiesIn(authorities),
    ...(servers.length > 0 && { kubeconfigServers: new Map(servers.map(divided)) }),
    ...(isDamaged && { kubeletKubeconfigDamaged: true }),
    manifests: new Set(found.get('manifest')),
    superAdminUsers: new Set(found.get('superAdmin')),
    kubeletConfigured: found.has('kubelet'),
    kubeletCertificate: found.has('kubeletCertificate'),
    ...(found.has('kubeletCertificateLost') && { kubeletCertificateLost: true }),
    sysctls: new Map(sysctls),
    ...(found.has('module') ? { modules: new Map(found.get('module')?.map(divided)) } : {}),
    podSubnets: new Set(found.get('podSubnet')),
    ...(found.has('policyRules') ? { policyRules: true } : {}),
    ...(found.has('cni') ? { cniFiles: new Set(found.get('cni')) } : {}),
    ...(found.has('proxied') ? { proxied: true } : {}),
    ...(found.has('noProxy') ? { noProxy: new Map(found.get('noProxy')?.map(divided)) } : {}),
    ...(found.has('address') ? { addresses: new Set(found.get('address')) } : {}),
    kubeadmPids: (found.get('kubeadm') ?? []).map(Number),
    componentArguments: argumentsIn(found.get('process') ?? [], found.get('arguments') ?? []),
    ...serverStart(found.get('server')?.at(-1)),
  };
}

function authoritiesIn(lines: readonly string[]): Pick<NodeFact, 'kubeconfigAuthorities'> {
  const pairs = lines.map(divided).map(([name, data]) => [name, Buffer.from(data, 'base64').toString()] as const);
  return pairs.length === 0 ? {} : { kubeconfigAuthorities: new Map(pairs) };
}

/** Computes the API server's start time in seconds since 1970. The kernel reports a process's start in hundredths of a second since boot. */
function serverStart(times: string | undefined): { serverStartedAt?: number } {
  const [now = 0, uptime = 0, start = 0] = (times ?? '').split('|').map(Number);
  const serverStartedAt = now - uptime + start / 100;
  return serverStartedAt > 0 ? { serverStartedAt } : {};
}

function pemOf(lines: string): string {
  return `-----BEGIN CERTIFICATE-----\n${lines.replaceAll('|', '\n')}\n-----END CERTIFICATE-----\n`;
}

/** The kernel keeps 15 characters of a process' name. */
const NAME_LENGTH = 15;

function argumentsIn(processes: readonly string[], sums: readonly string[]): ReadonlyMap<Component, readonly string[]> {
  const digests = new Map(sums.map(divided));
  const found = new Map<Component, string[]>();
  for (const [file, name] of processes.map(divided)) {
    const component = staticPodComponents.find((c) => c.slice(0, NAME_LENGTH) === name);
    const digest = digests.get(file);
    if (component !== undefined && digest !== undefined)
      found.set(component, [...(found.get(component) ?? []), digest]);
  }
  return found;
}

function divided(line: string): [string, string] {
  const at = line.indexOf('|');
  return [line.slice(0, at), line.slice(at + 1)];
}
