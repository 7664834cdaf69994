import { isIP } from 'node:net';
import { componentManifests } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { at } from '../../render/fields.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import { flagsOn, isLoopback, nodeAddress, parseHostPorts, seenIn } from './cluster.ts';
import type { SeenMachine, Survey, SurveyedMachine } from './types.ts';

/** A machine as keelson knows it before logging in, for example from a Node or from etcd's member list. */
export type Mention = Omit<SurveyedMachine, 'seen'>;

/** Returns the name, address and role that a machine's own files give it. `reachedAt` is the address or name of the login. */
export function describeMachine(seen: SeenMachine, reachedAt: string): Mention {
  const kubelet = flagsOf(seen.kubelet?.argv ?? []);
  const etcd = flagsOn(seen, 'etcd');
  // A control plane may have lost one of its manifests, and a worker may run a second scheduler.
  const present = Object.values(componentManifests).filter((path) => seen.manifests.has(path));
  const isControlPlane = present.length > 1 || present.includes(componentManifests['kube-apiserver']);
  const role = isControlPlane ? 'control-plane' : etcd.length > 0 ? 'etcd' : 'worker';
  const certificate =
    seen.node.kubeconfigCertificates.get('kubelet') ?? seen.certificates.get('/etc/kubernetes/kubelet.conf');
  const nodeName = /^system:node:(.+)$/.exec(tryParseCertificate(certificate ?? '')?.subject.commonName ?? '')?.[1];
  const name = nodeName ?? (role === 'etcd' ? flagValue(etcd, 'name') : flagValue(kubelet, 'hostname-override'));
  const addresses = [
    flagValue(flagsOn(seen, 'kube-apiserver'), 'advertise-address'),
    parseHostPorts(flagValue(etcd, 'initial-advertise-peer-urls'))[0]?.address,
    flagValue(kubelet, 'node-ip')?.split(',')[0],
    seen.node.addresses?.has(reachedAt) === true ? reachedAt : undefined,
    ...(seen.node.addresses ?? []),
  ];
  const address = addresses.find((one) => one !== undefined && isIP(one) !== 0 && !isLoopback(one)) ?? reachedAt;
  return { id: hostId(name ?? seen.machine.hostname.toLowerCase()), address, role };
}

/**
 * Returns the machines that the survey has not covered yet. They are found in the Node objects, in etcd's member list, and in the flags of etcd and the API
 * servers.
 */
export function furtherMachines(survey: Pick<Survey, 'machines' | 'api' | 'members'>): readonly Mention[] {
  const seen = seenIn(survey);
  const nodes = survey.api.is === 'known' ? survey.api.value.nodes : [];
  const flags = (pod: 'etcd' | 'kube-apiserver', name: string) =>
    seen.flatMap((one) => flagValue(flagsOn(one.seen, pod), name) ?? []);
  const role = seen.some((one) => one.role === 'control-plane' && one.seen.manifests.has(paths.manifest))
    ? 'control-plane'
    : 'etcd';
  const listed = survey.members.flatMap(({ members }) => members);
  const stored = seen.flatMap((one) => one.seen.storedMembers ?? []);
  // `--initial-cluster` is used only if no other member list is available, because it may name members that left long ago.
  const unasked = stored.length > 0 ? stored : flags('etcd', 'initial-cluster').flatMap((list) => list.split(','));
  const initial = listed.length > 0 ? [] : unasked;
  const member = (name: string, urls: string): Mention[] =>
    parseHostPorts(urls)
      .slice(0, 1)
      .map(({ address }) => ({ id: hostId(name || address), address, role }));
  const mentions = [
    ...nodes.map(mentionOf),
    ...listed.flatMap(({ name, peerUrls }) => member(name, peerUrls.join(','))),
    ...initial.flatMap((entry) => member(entry.slice(0, entry.indexOf('=')), entry.slice(entry.indexOf('=') + 1))),
    ...flags('kube-apiserver', 'etcd-servers').flatMap((urls) => urls.split(',').flatMap((url) => member('', url))),
  ];
  const taken = new Set([
    ...survey.machines.flatMap(({ id, address }) => [id, address]),
    ...seen.flatMap((one) => [...(one.seen.node.addresses ?? []), one.seen.machine.hostname]),
  ]);
  return mentions.filter(({ id, address, node }) => {
    // A Node is matched to a machine by name only, not by address. The Node of a deleted machine may show an address that another machine has now.
    if (node === undefined ? taken.has(id) || taken.has(address) || isLoopback(address) : hasMachine(survey, id))
      return false;
    taken.add(id).add(address);
    return true;
  });
}

function hasMachine({ machines }: Pick<Survey, 'machines'>, id: HostId): boolean {
  return machines.some((machine) => machine.id === id);
}

function mentionOf(node: KubeObject): Mention {
  const { name, labels = {} } = node.metadata;
  const isControlPlane = ['control-plane', 'master'].some((role) => `node-role.kubernetes.io/${role}` in labels);
  return {
    id: hostId(name),
    address: nodeAddress(node) ?? name,
    role: isControlPlane ? 'control-plane' : 'worker',
    node,
  };
}

export function runsLinux({ node }: Mention): boolean {
  return (at(node, ['status', 'nodeInfo', 'operatingSystem']) ?? 'linux') === 'linux';
}
