import { parseEndpoint } from '../config/fields/address.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { type Advice, advise, run } from '../model/advice.ts';
import { isRenewalOf, type LeafNames } from '../model/authority.ts';
import { chainProblems, covers } from '../model/ca-chain.ts';
import { type Finding, finding, refusal } from '../model/finding.ts';
import { parseIp } from '../model/ip.ts';
import { bannedAs, type History } from '../ports/history.ts';
import type { CaName } from '../ports/vault.ts';
import { type CompanyCaName, caFilesOf, companyCaFields, companyCaNames, namedCa } from './company-ca.ts';
import { keyTitles, rotates, signerOf } from './key-rotation.ts';
import { controlPlaneEndpoint, kubeadmClusterOf } from './kubeadm-cluster.ts';
import { signsKubelets } from './kubelet-serving.ts';
import { nodesOf } from './nodes.ts';
import { serviceAddresses } from './service-addresses.ts';
import type { Desired } from './types.ts';

/** The CAs that cluster.yaml names, and those in the vault, if it is open. */
type Cas = Pick<Desired, 'config' | 'files' | 'configuredCa'> & Partial<Pick<Desired, 'clusterKeys' | 'caCertificate'>>;

/** Returns the SANs of all serving certificates that the Kubernetes CA signs. */
export function servedNames(config: ClusterConfig): LeafNames {
  const nodes = nodesOf(config).filter(({ role }) => role === 'control-plane' || signsKubelets(config));
  const names = [
    ...['', '.default', '.default.svc', `.default.svc.${config.spec.network.dnsDomain}`].map(
      (end) => `kubernetes${end}`,
    ),
    serviceAddresses(config).api,
    parseEndpoint(controlPlaneEndpoint(config))?.host ?? [],
    ...kubeadmClusterOf(config).apiServer.certSANs,
    ...nodes.flatMap(({ name, address }) => [name, address]),
  ].flat();
  const ips = names.filter((name) => parseIp(name) !== null);
  return { ekus: ['serverAuth'], dns: names.filter((name) => !ips.includes(name)), ips };
}

/** Returns why the CA that cluster.yaml names cannot be used. */
export function namedCaProblems(cas: Cas, name: CompanyCaName, at: Date, needsKey: boolean): readonly string[] {
  if (caFilesOf(cas.config, name) === undefined) return [];
  const { chain, problem, keyProblem } = cas.files.cas?.[name] ?? { chain: '', problem: 'the file was not read' };
  if (problem !== undefined) return [problem];
  const client = { ekus: ['clientAuth'], dns: [], ips: [] };
  return [
    ...(needsKey && keyProblem !== undefined ? [keyProblem] : []),
    ...chainProblems(chain, name === 'kubernetes-ca' ? [client, servedNames(cas.config)] : [client], at),
    ...overlaps(cas, name, chain),
  ];
}

/** Finds CAs of other purposes that share clients with this one. Any kubelet could then read etcd, or act as the front proxy. */
function overlaps(cas: Cas, name: CompanyCaName | 'etcd-ca', chain: string): readonly string[] {
  const purposes = [
    { of: 'etcd-ca', title: 'etcd’s CA', texts: [cas.configuredCa, cas.caCertificate] },
    ...companyCaNames.map((of) => ({
      of,
      title: keyTitles[of],
      texts: [cas.files.cas?.[of]?.chain, cas.clusterKeys?.get(of)],
    })),
  ];
  return purposes.flatMap(({ of, title, texts }) => {
    const signs = texts.some((other) => other && covers(chain, other));
    const isSigned = texts.some((other) => other && covers(other, chain));
    if (of === name || !(signs || isSigned)) return [];
    const relation = signs && isSigned ? 'has the same key as' : signs ? 'is above' : 'is below';
    return [`it ${relation} ${title}, so clients of one would be accepted as clients of the other`];
  });
}

/** Refuses the CA in `spec.pki.ca` if it shares clients with one of Kubernetes' CAs. */
export function sharedWithEtcd(cas: Cas): Finding[] {
  return overlaps(cas, 'etcd-ca', cas.configuredCa ?? '').map((why) =>
    refusal('pki.ca-unusable', `the CA in ${cas.config.spec.pki.ca?.certificate} cannot be etcd’s CA: ${why}`),
  );
}

/** Returns why the cluster must not return to the CA that cluster.yaml names. */
export function pastProblem(desired: Desired, history: History, name: CompanyCaName): string | undefined {
  const past = bannedAs(history, namedCa(desired, name) ?? '');
  return past === null ? undefined : `its key is recorded as ${past}, and its old clients could log in again`;
}

/** Finds CAs in cluster.yaml that the cluster does not use. Only a rotation changes to another key. `apply` takes a new certificate of the same key, so it does not warn of that. */
export function unusedCas(desired: Desired, history: History, severity: Finding['severity']): Finding[] {
  return companyCaNames.flatMap((name) => {
    const [files, held] = [caFilesOf(desired.config, name), signerOf(desired, name)];
    if (files === undefined || held === '' || rotates(desired, name) || namedCa(desired, name) === held) return [];
    if (isRenewalOf(namedCa(desired, name) ?? '', held))
      return severity === 'info'
        ? [
            finding(
              'status.other-ca',
              severity,
              `${keyTitles[name]} lacks its new certificate in ${files.certificate}`,
              advise`${run('apply')}.`,
            ),
          ]
        : [];
    const problem = desired.files.cas?.[name]?.problem ?? pastProblem(desired, history, name);
    const [message, action] =
      problem === undefined
        ? [`${keyTitles[name]} is not the one in ${files.certificate}`, `Run keelson rotate ${name}.`]
        : [`${files.certificate} is not used: ${problem}`, `Correct spec.pki.${companyCaFields[name]}.`];
    return desired.files.cas === undefined ? [] : [finding('status.other-ca', severity, message, { action })];
  });
}

export function unusableCa(config: ClusterConfig, name: CompanyCaName, problems: readonly string[]): Finding[] {
  if (problems.length === 0) return [];
  const message = `the CA in ${caFilesOf(config, name)?.certificate} cannot be ${keyTitles[name]}: ${problems.join('; ')}`;
  const action = `Set spec.pki.${companyCaFields[name]} to an intermediate CA that has no other purpose: a file with its chain up to the root, and its key. Or remove the field: keelson then creates a CA.`;
  return [{ ...refusal('pki.ca-unusable', message), action }];
}

export function expiredCaAdvice(config: ClusterConfig, name: CaName): Advice {
  const files = name === 'etcd-ca' ? config.spec.pki.ca : caFilesOf(config, name);
  if (files === undefined) return advise`${run('apply')}, which gives the CA a new certificate for the same key.`;
  const field = name === 'etcd-ca' ? 'ca' : companyCaFields[name];
  return advise`Have your company sign the CA’s key again with the same subject, and put the new chain into ${files.certificate}. Or remove spec.pki.${field}, so that keelson signs it. Then ${run('apply')}.`;
}
