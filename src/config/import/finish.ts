import { Document, isScalar, isSeq, visit } from 'yaml';
import { KeelsonError } from '../../model/errors.ts';
import type { Fields } from '../../model/fields.ts';
import { DEFAULT_VERSION } from '../../model/kubernetes/minors.ts';
import { yaml11 } from '../../model/yaml-words.ts';
import { LOCAL_DNS } from '../fields/addons.ts';
import { parseEndpoint } from '../fields/address.ts';
import { networkDefaults } from '../fields/network.ts';
import { parseNewConfig, placedProblems } from '../parse.ts';
import { chartNetwork } from '../pod-networks.ts';
import { componentMistakes } from '../rules/component-settings.ts';
import { plannedRules } from '../rules/planned.ts';
import { API_VERSION, type ClusterConfig, ClusterFile, defaults } from '../schema.ts';
import { LOCAL_BALANCER } from '../template.ts';
import { flow } from '../yaml/flow.ts';
import { formatPath, quote } from '../yaml/path.ts';
import type { ConfigProblem } from '../yaml/problem.ts';
import { CHART_VALUES, type Draft, effectOf, NEXT, type Proposal } from './draft.ts';
import { placeOf, wordOf } from './setting.ts';

// keelson's own validation decides which imported values go into cluster.yaml. So the importers need not know the rules, and the result is always valid.

/** Adds what cluster.yaml needs and the other tool's file does not say. */
export function complete(draft: Draft, name: string, flannelImage?: string): void {
  const at = (field: string) => draft.proposalAt(field.split('.'))?.value;
  const add = (field: string, value: unknown) => draft.propose({ path: field.split('.'), value });
  const count = (role: string, hosts = draft.hosts) => hosts.filter((host) => host.role === role).length;
  add('metadata.name', name);
  if (at('spec.kubernetesVersion') === undefined)
    draft.notes.add(`No version of Kubernetes was found, so it is ${DEFAULT_VERSION}.`);
  add('spec.kubernetesVersion', DEFAULT_VERSION);
  add('spec.etcd.topology', count('etcd') > 0 ? 'external' : 'stacked');
  const members = count('etcd') || count('control-plane');
  if (members % 2 === 0) {
    add('spec.etcd.allowEvenMembers', 'the imported cluster has as many');
    draft.notes.add(
      `etcd has ${members} members, which tolerate no more failures than ${members - 1}. Add one, and remove spec.etcd.allowEvenMembers.`,
    );
  }
  // The cache can intercept queries only beside kube-proxy. Otherwise the kubelets must send pods to it.
  const hasCache = draft.proposals.some(({ path, value }) => path[1] === 'addons' && value === 'node-local-dns');
  const isBypassed = at('spec.network.withoutKubeProxy') === true;
  if (hasCache && isBypassed && !/^[^,]*:/.test(wordOf(at('spec.network.serviceSubnet'))))
    add('spec.kubelet.clusterDNS', [LOCAL_DNS]);
  const chart = chartNetwork(draft.network)?.cni(wordOf(at('spec.kubernetesVersion')));
  if (chart !== undefined) add('spec.network.cni', chart);
  if ((at('spec.network.cni') ?? at('spec.network.cni.kind')) === undefined && flannelImage !== undefined)
    add('spec.network.cni.image', flannelImage);
  for (const [n, { role }] of draft.hosts.entries()) {
    const value = `${role === 'control-plane' ? 'cp' : role}-${count(role, draft.hosts.slice(0, n))}`;
    if (at(`spec.hosts.${n}.name`) === undefined)
      draft.notes.add('Machines without a name are called cp-0, worker-0 and so on, and so are their nodes.');
    draft.propose({ path: ['spec', 'hosts', n, 'name'], value });
  }
  const endpoint = parseEndpoint(wordOf(at('spec.controlPlane.endpoint')))?.host;
  if (endpoint !== undefined && !draft.hosts.some((_, n) => at(`spec.hosts.${n}.address`) === endpoint))
    add('spec.controlPlane.loadBalancer', { kind: 'external' });
  if (at('spec.controlPlane.endpoint') === undefined && count('control-plane') > 1) {
    add('spec.controlPlane.loadBalancer', LOCAL_BALANCER);
    draft.notes.add('Each node reaches the API through its own haproxy; --virtual-ip or --endpoint changes that.');
  }
}

interface Finished {
  text: string;
  config: ClusterConfig;
  /** The imported values for the pod network's chart. */
  values: Fields;
}

/**
 * Turns the draft into the text of a valid cluster.yaml. If validation refuses a value, that value is left out, and is recorded in `draft` as not imported.
 * Throws if validation refuses a machine, or the cluster as a whole. `addresses` has the IP address of each machine that is listed by DNS name.
 */
export function finish(draft: Draft, addresses: ReadonlyMap<string, string>): Finished {
  const isOfChart = ({ path }: Proposal) => path[0] === CHART_VALUES[0];
  const values = (built(draft.proposals.filter(isOfChart)).file.values ?? {}) as Fields;
  let proposals: readonly Proposal[] = draft.proposals.filter((one) => !isOfChart(one));
  for (;;) {
    const { file, paths } = built(proposals);
    const text = compactText(file);
    const parsed = parseNewConfig(text, 'cluster.yaml', addresses);
    const problems = parsed.ok
      ? placedProblems(
          [...plannedRules.flatMap((rule) => rule(parsed.config, {})), ...componentMistakes(parsed.config)],
          text,
          'cluster.yaml',
        )
      : parsed.problems;
    if (parsed.ok && problems.length === 0)
      return { text: compactText(shortened(file)), config: parsed.config, values };
    const refused = new Map(
      problems
        .flatMap((problem) => causesOf(problem, paths).map((one) => [one, problem] as const))
        .filter(([one]) => canGo(one)),
    );
    if (refused.size === 0) throw impossible(problems, paths, draft);
    proposals = proposals.flatMap((proposal) => {
      const problem = refused.get(proposal);
      if (problem === undefined) return [proposal];
      const { otherwise, ...rest } = proposal;
      const advice =
        otherwise === undefined
          ? problem.action.replace(/^remove it(?:; |$)/, '')
          : `cluster.yaml has ${flow(otherwise)} instead`;
      const reason = [`is refused: ${problem.path} ${problem.message}`, advice]
        .filter((part) => part !== '')
        .join('; ');
      // keelson sets a reserved field itself, and never to a less safe value.
      const isReserved = problem.code === 'config.reserved-field';
      if (typeof rest.from === 'object')
        draft.leave(rest.from, reason, isReserved ? 'difference' : effectOf(rest.from));
      return otherwise === undefined ? [] : [{ ...rest, value: otherwise }];
    });
  }
}

/**
 * Matches the fields that identify the cluster and its machines. The import must not drop them, because the result would describe a different cluster, or no
 * cluster.
 */
const ESSENTIAL =
  /^(?:metadata\.name|spec\.(?:kubernetesVersion|etcd\.topology|hosts\[\d+\]\.(?:name|address|roles)))$/;

function canGo({ path, from, otherwise }: Proposal): boolean {
  return typeof from !== 'string' && (otherwise !== undefined || !ESSENTIAL.test(formatPath(path)));
}

/**
 * Returns the proposed values for cluster.yaml that may have caused a validation problem. If one value contains the faulty field, returns only that value.
 * Otherwise returns all values in the faulty section.
 */
function causesOf({ code, path, message }: ConfigProblem, paths: ReadonlyMap<Proposal, string>): Proposal[] {
  const isWithin = (inner: string, outer: string) =>
    inner.startsWith(outer) && /^(?:[.[]|$)/.test(inner.slice(outer.length));
  const holder = [...paths].findLast(([, own]) => isWithin(path, own));
  if (holder !== undefined) {
    const same = [...paths].flatMap(([proposal, own]) => (own === holder[1] ? [proposal] : []));
    const named = same.filter(({ item }) => item !== undefined && message.startsWith(quote(item.split('=')[0])));
    return named.length > 0 ? named : same;
  }
  const section = code === 'config.missing-field' ? path.replace(/\.\w+$/, '') : path;
  if (/^spec(?:\.controlPlane|\.hosts(?:\[\d+\])?)?$/.test(section)) return [];
  return [...paths].flatMap(([proposal, own]) => (isWithin(own, section) ? [proposal] : []));
}

export const ENDPOINT_ADVICE =
  'Give --virtual-ip with an unused address, or --endpoint with the name or address of a load balancer.';

function impossible(
  problems: readonly ConfigProblem[],
  paths: ReadonlyMap<Proposal, string>,
  draft: Draft,
): KeelsonError {
  if (
    problems.every(({ code }) => code === 'config.control-plane-endpoint') &&
    draft.proposalAt(['spec', 'controlPlane', 'endpoint'])?.from !== '--endpoint'
  )
    return new KeelsonError(
      'config.control-plane-endpoint',
      'several control planes need an endpoint, and the file has none that keelson can use',
      { action: ENDPOINT_ADVICE },
    );
  const lines = problems.map((problem) => {
    const host = draft.hosts[Number(/^spec\.hosts\[(\d+)\]/.exec(problem.path)?.[1])];
    const from = causesOf(problem, paths)[0]?.from ?? host?.from;
    const place = typeof from === 'object' ? placeOf(from) : from;
    return `${place === undefined ? '' : `${place}: `}${problem.path} ${problem.message}; ${problem.action}`;
  });
  return new KeelsonError('config.invalid', lines.join('\n'), {
    action: 'Correct the file or the flag. Nothing was written.',
  });
}

type Tree = Record<string | number, unknown>;

/** Builds the content of cluster.yaml from the proposed values. Also returns the field path of each proposed value. */
function built(proposals: readonly Proposal[]): { file: Tree; paths: Map<Proposal, string> } {
  // Creates all keys of `spec` in advance, so that the sections appear in the schema's order.
  const spec = Object.fromEntries(Object.keys(ClusterFile.shape.spec.shape).map((key) => [key, undefined]));
  const file: Tree = { apiVersion: API_VERSION, kind: 'Cluster', metadata: {}, spec };
  const paths = new Map<Proposal, string>();
  const lists = new Map<string, { entry: Tree; path: string }>();
  for (const proposal of proposals) {
    const flag = proposal.item === undefined ? '' : `${proposal.path.join()} ${wordOf((proposal.value as Tree).name)}`;
    const list = lists.get(flag);
    if (list !== undefined) {
      list.entry.value = `${wordOf(list.entry.value)},${proposal.item}`;
      paths.set(proposal, list.path);
      continue;
    }
    const path: (string | number)[] = [];
    let parent = file;
    for (const [n, part] of proposal.path.entries()) {
      const [key, next] = [part === NEXT ? Number(parent.length) : part, proposal.path[n + 1]];
      const old = Object.hasOwn(parent, key) ? parent[key] : undefined;
      const section = typeof old === 'object' && old !== null ? old : typeof next === 'number' ? [] : {};
      const value = next === undefined ? structuredClone(proposal.value) : section;
      // An assignment would change the prototype if the key is __proto__.
      Object.defineProperty(parent, key, { value, enumerable: true, writable: true, configurable: true });
      path.push(key);
      parent = value as Tree;
    }
    paths.set(proposal, formatPath(path));
    if (flag !== '') lists.set(flag, { entry: parent, path: formatPath(path) });
  }
  return { file, paths };
}

/** Default values by field. An imported field is left out if it has its default value. */
const DEFAULTS: Fields = {
  'ssh.port': defaults.sshPort,
  'etcd.dataDir': '/var/lib/etcd',
  'controlPlane.apiServerPort': defaults.ports.apiServer,
  'controlPlane.imageRepository': 'registry.k8s.io',
  'network.dnsDomain': 'cluster.local',
  'network.serviceSubnet': networkDefaults.serviceSubnet,
};

/** Moves the SSH settings that all machines share to `spec.ssh`, and removes defaults. */
function shortened(file: Tree): Tree {
  const spec = file.spec as Record<string, Tree | undefined>;
  const hosts = spec.hosts as unknown as { ssh?: Tree }[];
  const common = Object.entries(hosts[0]?.ssh ?? {}).filter(
    ([key, value]) => key !== 'address' && hosts.every(({ ssh }) => ssh?.[key] === value),
  );
  spec.ssh = Object.fromEntries(common);
  for (const { ssh = {} } of hosts) {
    for (const [key] of common) delete ssh[key];
    if (ssh.port === defaults.sshPort) delete ssh.port;
  }
  for (const [field, value] of Object.entries(DEFAULTS)) {
    const [section = '', key = ''] = field.split('.');
    if (spec[section]?.[key] === value) delete spec[section]?.[key];
  }
  const filled = (tree: object) => Object.entries(tree).filter(([, value]) => JSON.stringify(value) !== '{}');
  const entries = hosts.map((host) => ({ name: '', address: '', ...Object.fromEntries(filled(host)) }));
  return { ...file, spec: { ...Object.fromEntries(filled(spec)), hosts: entries } };
}

/** Writes each item of a list, and each list of plain values, on one line. */
export function compactText(file: object): string {
  const document = new Document(file, { ...yaml11.write, aliasDuplicateObjects: false });
  visit(document, {
    Collection: (_key, node, above) => {
      node.flow = isSeq(above.at(-1)) || (isSeq(node) && node.items.every(isScalar));
    },
  });
  return document.toString({ lineWidth: 0, flowCollectionPadding: false });
}
