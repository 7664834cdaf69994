import { parse } from 'yaml';
import { isDamagedKubeletFile } from '../../facts/kubelet-files.ts';
import { memoize } from '../../model/memoize.ts';
import type { SimMachine } from './machine.ts';
import { KUBELET_FLAGS, unitOf } from './systemd.ts';

export const KUBELET_CONFIG = '/var/lib/kubelet/config.yaml';
export const KUBECONFIG = '/etc/kubernetes/kubelet.conf';
/** The kubelet's signed certificate. */
export const KUBELET_CERTIFICATE = '/var/lib/kubelet/pki/kubelet-client-current.pem';
export const BOOTSTRAP = '/etc/kubernetes/bootstrap-kubelet.conf';

export const UNINITIALIZED = 'node.cloudprovider.kubernetes.io/uninitialized';

export interface SimTaint {
  key: string;
  value?: string;
  effect: string;
}

/** A kubelet that has joined a cluster. */
export interface SimKubelet {
  nodeName: string;
  /** The `host:port` of the API server that the kubelet connects to. */
  server: string;
  labels: Readonly<Record<string, string>>;
  taints: readonly SimTaint[];
  version: string;
  pid: number;
}

/** How a kubeconfig logs in to an API server. */
export interface SimLogin {
  nodeName: string;
  server: string;
  token: string;
}

interface Kubeconfig {
  clusters?: [{ cluster?: { server?: string } }];
  users?: [{ name?: string; user?: { token?: string } }];
}

const configured = memoize((text): SimLogin => {
  const { clusters, users } = (isDamagedKubeletFile(KUBECONFIG, text) ? {} : parse(text)) as Kubeconfig;
  return {
    token: users?.[0].user?.token ?? '',
    nodeName: (users?.[0].name ?? '').replace(/^system:node:/, ''),
    server: (clusters?.[0].cluster?.server ?? '').replace('https://', ''),
  };
});

/** Returns the machine's kubelet. Returns null when it is not running, has no kubeconfig, or uses a name that its certificate does not allow. */
export function kubeletOf(machine: SimMachine): SimKubelet | null {
  const text = machine.files.get(KUBECONFIG)?.content;
  const unit = unitOf(machine, 'kubelet.service');
  if (!machine.up || text === undefined || unit.state !== 'active') return null;
  const flags = machine.files.get(KUBELET_FLAGS)?.content ?? '';
  const { nodeName, server } = configured(text);
  if ((unit.nodeName ?? nodeName) !== nodeName) return null;
  const version = unit.version ?? machine.program('kubelet')?.version ?? '';
  return { nodeName, server, version, pid: unit.pid, ...flagsIn(flags) };
}

/** Returns the name of the node, from the kubelet's kubeconfig. */
export function nodeNameOf(machine: SimMachine): string {
  return configured(machine.files.get(KUBECONFIG)?.content ?? '').nodeName;
}

/** Returns the node's name, the server and the token of a kubelet that has no certificate yet. */
export function bootstrapOf(machine: SimMachine): SimLogin | null {
  const text = machine.files.get(BOOTSTRAP)?.content;
  if (!machine.up || text === undefined || unitOf(machine, 'kubelet.service').state !== 'active') return null;
  // The node name comes from the kubelet's flags, because the user in the bootstrap kubeconfig is the token's user, not the node.
  const name = /--hostname-override=([^\s"]+)/.exec(machine.files.get(KUBELET_FLAGS)?.content ?? '')?.[1];
  return { ...configured(text), nodeName: name ?? machine.id };
}

const flagsIn = memoize((text): Pick<SimKubelet, 'labels' | 'taints'> => {
  const given = (name: string): string[] =>
    (new RegExp(`--${name}=([^\\s"]+)`).exec(text)?.[1] ?? '').split(',').filter((item) => item !== '');
  return {
    labels: Object.fromEntries(given('node-labels').map((pair) => pair.split('=') as [string, string])),
    taints: [
      ...given('register-with-taints'),
      ...given('cloud-provider').map(() => `${UNINITIALIZED}=true:NoSchedule`),
    ].map((taint) => {
      const [, key = '', value, effect = ''] = /^([^=:]+)(?:=([^:]*))?:(.+)$/.exec(taint) ?? [];
      return { key, effect, ...(value === undefined || value === '' ? {} : { value }) };
    }),
  };
});

/** Returns the CAs that a kubeconfig trusts; empty when it names none. */
export const authorityIn = memoize((text) => atob(/certificate-authority-data: (\S+)/.exec(text)?.[1] ?? ''));

/** Returns the text of a kubeconfig like kubeadm's, but without a client certificate. */
export function kubeconfigText(user: string, server: string, ca: string, token?: string): string {
  return [
    'apiVersion: v1',
    'clusters:',
    '- cluster:',
    `    certificate-authority-data: ${Buffer.from(ca).toString('base64')}`,
    `    server: https://${server}`,
    '  name: kubernetes',
    'contexts:',
    '- context:',
    '    cluster: kubernetes',
    `    user: ${user}`,
    `  name: ${user}@kubernetes`,
    `current-context: ${user}@kubernetes`,
    'kind: Config',
    'users:',
    `- name: ${user}`,
    ...(token === undefined ? [] : ['  user:', `    token: ${token}`]),
    '',
  ].join('\n');
}
