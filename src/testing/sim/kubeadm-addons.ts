import type { KubeObject } from '../../model/kube-object.ts';
import type { KubeStore } from './kube-store.ts';
import type { FailedCheck } from './kubeadm-preflight.ts';
import type { SimMachine } from './machine.ts';
import { jsonPatched } from './merge-patch.ts';

// kubeadm's add-ons in an upgrade. Source: cmd/kubeadm/app/phases/addons, and phases/upgrade for the checks.

const DNS = { namespace: 'kube-system', name: 'coredns' };
const PROXY = { namespace: 'kube-system', name: 'kube-proxy' };
const DNS_SERVICE = { namespace: 'kube-system', name: 'kube-dns' };
/** The newest CoreDNS that the simulated kubeadm knows. */
const DNS_VERSION = '1.14.2';

function dnsIn(store: KubeStore): KubeObject | undefined {
  return store.find({ apiVersion: 'apps/v1', kind: 'Deployment', ...DNS });
}

/** Returns kubeadm's complaint about a CoreDNS that is newer than its own; null for any other. */
export function unknownDns(store: KubeStore): string | null {
  const version = /coredns:v([\d.]+)/.exec(JSON.stringify(dnsIn(store)?.spec ?? {}))?.[1] ?? DNS_VERSION;
  return version.localeCompare(DNS_VERSION, 'en', { numeric: true }) > 0
    ? `start version '${version}' not supported`
    : null;
}

/** Runs the checks of `kubeadm upgrade apply` that look at the cluster, and returns the failed ones. */
export function clusterChecks(store: KubeStore): FailedCheck[] {
  const failed: FailedCheck[] = [];
  const unknown = unknownDns(store);
  const corefile = JSON.stringify(store.find({ apiVersion: 'v1', kind: 'ConfigMap', ...DNS })?.data ?? {});
  if (unknown !== null)
    failed.push(
      ['CoreDNSUnsupportedPlugins', unknown],
      ['CoreDNSMigration', `CoreDNS will not be upgraded: ${unknown}`],
    );
  else if (corefile.includes('template '))
    failed.push([
      'CoreDNSUnsupportedPlugins',
      `CoreDNS cannot migrate the following plugins:\n[Plugin "template" is unsupported by this migration tool in ${DNS_VERSION}.]`,
    ]);
  // A simulated policy refuses every object of the resources that it names.
  const policy = store.all('ValidatingAdmissionPolicy').find(({ spec }) => JSON.stringify(spec).includes('"jobs"'));
  if (policy !== undefined)
    failed.push([
      'CreateJob',
      `could not create Job: ValidatingAdmissionPolicy '${policy.metadata.name}' denied request`,
    ]);
  return failed;
}

/** Creates or replaces the whole DaemonSet. The ConfigMap keeps its data, but loses its annotations. */
export function upgradeProxy(store: KubeStore, version: string): void {
  const containers = [{ name: 'kube-proxy', image: `registry.k8s.io/kube-proxy:${version}` }];
  store.put(
    { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: PROXY, spec: { template: { spec: { containers } } } },
    'kubeadm',
  );
  const map = store.find({ apiVersion: 'v1', kind: 'ConfigMap', ...PROXY });
  const data = map?.data ?? { 'config.conf': 'kind: KubeProxyConfiguration\n' };
  store.put({ apiVersion: 'v1', kind: 'ConfigMap', metadata: PROXY, data }, 'kubeadm');
}

/** Creates or replaces the whole Deployment except its replicas, with the JSON patch in `folder`. Then replaces the Service. */
export function upgradeDns(store: KubeStore, m: SimMachine, folder: string | undefined): void {
  const old = dnsIn(store) ?? { apiVersion: 'apps/v1', kind: 'Deployment', metadata: DNS, spec: { replicas: 2 } };
  const { replicas } = old.spec as { replicas?: number };
  const template = { metadata: {}, spec: { containers: [{ name: 'coredns' }] } };
  const made = { ...old, metadata: { ...DNS, annotations: {} }, spec: { replicas, template } };
  const patch = folder === undefined ? undefined : m.files.get(`${folder}/corednsdeployment+json.json`);
  store.put(jsonPatched(made, JSON.parse(patch?.content ?? '[]')) as KubeObject, 'kubeadm');
  const service = {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: DNS_SERVICE,
    spec: { selector: { 'k8s-app': 'kube-dns' } },
  };
  if (store.find({ apiVersion: 'v1', kind: 'Service', ...DNS_SERVICE }) !== undefined) store.put(service, 'kubeadm');
}
