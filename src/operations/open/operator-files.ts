import { isUtf8 } from 'node:buffer';
import { readFile } from 'node:fs/promises';
import { addonEntries, isAddonName } from '../../config/fields/addons.ts';
import { subnetProblems } from '../../config/fields/cni-subnets.ts';
import { dropInProblem } from '../../config/fields/containerd-drop-in.ts';
import { type KubeManifest, readKubeManifests } from '../../config/fields/kube-manifests.ts';
import { apiProblems } from '../../config/fields/served-apis.ts';
import type { HostsFile } from '../../config/hosts-file.ts';
import { dropInsOf, layersOf } from '../../config/node-layers.ts';
import { placedProblems } from '../../config/parse.ts';
import { plannedRules } from '../../config/rules/planned.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import type { FieldProblem } from '../../config/yaml/issues.ts';
import { formatPath, type Path } from '../../config/yaml/path.ts';
import { configInvalid } from '../../config/yaml/problem.ts';
import { addonManifests } from '../../desired/addons.ts';
import { releasesOf } from '../../desired/charts.ts';
import { nodesOf } from '../../desired/nodes.ts';
import { type Input, noFiles, type OperatorFiles, type Unusable } from '../../desired/operator-files.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotRead } from '../../model/file-error.ts';
import type { Finding } from '../../model/finding.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { readCompanyCas } from './company-cas.ts';
import { readComponentFiles } from './component-files.ts';
import { type Attempt, findingOf, noting, strictly } from './inputs.ts';
import { checkCharts, twice, withoutProxyProblems } from './manifest-checks.ts';
import { readPatches } from './patch-files.ts';
import { resolvePath } from './paths.ts';

interface ReadConfig {
  config: ClusterConfig;
  folder: string;
  text: string;
  original?: { text: string; hosts: HostsFile };
  /** See `OpenOptions.lenient`. */
  lenient?: boolean | undefined;
}

interface ReadFiles {
  files: OperatorFiles;
  /** Why the files were not read. `files` may then be empty, so it must not be used for a plan. */
  filesUnread?: Finding;
}

/**
 * Reads the files that cluster.yaml refers to. Those that cannot be read are listed in `files.unusable`. With `required`, a mistake in a file throws. With
 * `if-readable`, it becomes a finding. With `unread`, no file is read.
 */
export async function filesOf(
  need: 'required' | 'if-readable' | 'unread' = 'required',
  read: ReadConfig,
  file: string,
): Promise<ReadFiles> {
  // With `unread`, `files` is empty and must not be used for a plan. There is no need to set `filesUnread` here: `softwareOf` also gets `unread`, and skips the
  // software source (bundle or repository key). That already makes keelson refuse every plan.
  if (need === 'unread') return { files: noFiles };
  try {
    return { files: await readForPlans(read, file, []) };
  } catch (error) {
    if (need === 'required') throw error;
    const files = await readOperatorFiles(read.config, read.folder, noting([], true)).catch(() => noFiles);
    return { files, filesUnread: findingOf(error) };
  }
}

/** Reads the files that cluster.yaml refers to, and then runs the additional validation that planning requires. Without `unusable`, all must be readable. */
export async function readForPlans(
  { config, folder, text, original, lenient = false }: ReadConfig,
  file: string,
  unusable?: Unusable[],
): Promise<OperatorFiles> {
  const placed = (problems: readonly FieldProblem[]) =>
    placedProblems(problems, original?.text ?? text, file === '-' ? 'standard input' : file, original?.hosts);
  const placeOf = (path: Path): string => {
    const [one] = placed([{ code: 'config.invalid-value', path, message: '', action: '' }]);
    return `${one?.file}:${one?.line}:${one?.column}`;
  };
  // If a machine's kernel lacks a configured sysctl or module, the plan uses `placeOf` to report that entry's line in cluster.yaml.
  const layers = config.spec.hosts.flatMap(({ name }) => layersOf(config, name));
  const hasKernel = layers.some(({ fields }) => (fields.sysctls ?? fields.modules) !== undefined);
  const attempt = unusable === undefined ? strictly : noting(unusable, lenient);
  const files: OperatorFiles = {
    ...(await readOperatorFiles(config, folder, attempt)),
    ...(hasKernel ? { placeOf } : {}),
  };
  const invalid = (problems: readonly FieldProblem[]) => configInvalid(file, placed(problems));
  const problems = plannedRules.flatMap((rule) => rule(config, files.patches));
  // A patch that could not be read may put these settings right.
  if (problems.length > 0 && (lenient || unusable?.some(({ input }) => input === 'patches')))
    unusable?.push({ input: 'settings', finding: findingOf(invalid(problems.splice(0))), isMistake: true });
  if (!lenient && releasesOf(config).length > 0) {
    const { readCharts } = await import('./charts.ts');
    const note = (input: Input, why: FieldProblem | KeelsonError) =>
      unusable?.push({ input, finding: findingOf(why instanceof KeelsonError ? why : invalid([why])) });
    const read = await readCharts(config, folder, unusable && note);
    problems.push(...read.problems);
    if (Object.keys(read.charts).length > 0) files.charts = read.charts;
  }
  if (problems.length > 0) throw invalid(problems);
  if (files.charts !== undefined) checkCharts(config, files);
  return unusable === undefined || unusable.length === 0 ? files : { ...files, unusable };
}

/** Reads and validates the CAs, the manifests of the pod network and of add-ons, the kubeadm patches and the components' files. An error lists all problems, with file and line. */
export async function readOperatorFiles(
  config: ClusterConfig,
  folder: string,
  attempt = strictly,
): Promise<OperatorFiles> {
  const { registries = [], access } = config.spec;
  const ofRegistries = registries.map(({ ca, name }, n) => ({ ca, name, field: `spec.registries[${n}].ca` }));
  const ofLogin = { ca: access?.login?.ca, name: access?.login?.issuer, field: 'spec.access.login.ca' };
  const certificates = {
    ...(await attempt('registry-cas', () => readCertificates(ofRegistries, folder), {})),
    ...(await attempt('component-files', () => readCertificates([ofLogin], folder), {})),
  };
  const trusted = Object.keys(certificates).length === 0 ? {} : { certificates };
  if (nodesOf(config).length === 0) return { ...noFiles, ...trusted };
  const manifests = await attempt('network-files', (lenient) => readManifests(config, folder, lenient), []);
  const patches = await attempt('patches', (lenient) => readPatches(config, folder, lenient), {});
  const forComponents = await attempt('component-files', (lenient) => readComponentFiles(config, folder, lenient), []);
  const addons = await readAddons(config, folder, manifests, attempt);
  const containerd = await attempt('containerd', () => readDropIns(config, folder), {});
  return {
    manifests,
    patches,
    ...(Object.keys(containerd).length === 0 ? {} : { containerd }),
    ...trusted,
    ...(await readCompanyCas(config, folder)),
    ...(forComponents.length === 0 ? {} : { forComponents }),
    ...(Object.keys(addons).length === 0 ? {} : { addons }),
  };
}

async function readDropIns(config: ClusterConfig, folder: string): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const { file, path } of config.spec.hosts.flatMap(({ name }) => dropInsOf(config, name))) {
    if (Object.hasOwn(found, file)) continue;
    found[file] = await readNamedFile(resolvePath(file, folder), formatPath(path));
    const problem = dropInProblem(found[file]);
    if (problem === null) continue;
    const action = `Correct that file, which ${formatPath(path)} names.`;
    throw new KeelsonError('config.unreadable', `${file}:${problem}`, { where: file, action });
  }
  return found;
}

/** Reads the CA certificates of the registries and the OIDC provider. Throws if a file contains no certificate, because containerd would silently ignore it. */
async function readCertificates(
  named: readonly { ca: string | undefined; name: string | undefined; field: string }[],
  folder: string,
): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for (const { ca, name, field } of named) {
    if (ca === undefined) continue;
    const text = (await readNamedFile(resolvePath(ca, folder), field)).replaceAll('\r\n', '\n');
    const [pem] = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/.exec(text) ?? [];
    if (pem === undefined || tryParseCertificate(pem) === null)
      throw new KeelsonError('config.unreadable', `${ca}, the CA of ${name}, holds no certificate in PEM`, {
        where: ca,
        action: 'If it is a .cer or .der file, convert it: openssl x509 -inform der -in FILE -out ca.pem',
      });
    found[ca] = `${text.trimEnd()}\n`;
  }
  return found;
}

async function readManifests(config: ClusterConfig, folder: string, lenient: boolean): Promise<KubeManifest[]> {
  const { spec } = config;
  const { cni } = spec.network;
  const manifests: KubeManifest[] = [];
  for (const [n, file] of cni.manifests.entries())
    manifests.push(...(await readManifestFile(file, folder, `spec.network.cni.manifests[${n}]`)));
  const problems = [
    ...twice(manifests),
    ...subnetProblems(manifests, spec.network.podSubnet),
    ...(lenient ? [] : withoutProxyProblems(manifests, config)),
    ...apiProblems(manifests, spec.kubernetesVersion),
  ];
  if (problems.length === 0) return manifests;
  throw new KeelsonError('kube.manifest', `the manifests of the pod network cannot be used:\n${problems.join('\n')}`);
}

async function readAddons(
  config: ClusterConfig,
  folder: string,
  network: readonly KubeManifest[],
  attempt: Attempt,
): Promise<Record<string, KubeManifest[]>> {
  const { kubernetesVersion } = config.spec;
  const addons = addonEntries(config.spec.addons);
  const files: Record<string, KubeManifest[]> = {};
  for (const [n, listed] of (config.spec.addons ?? []).entries())
    for (const entry of addonEntries([listed]))
      if (!isAddonName(entry)) {
        const read = async () => ({ [entry]: await readManifestFile(entry, folder, `spec.addons[${n}]`) });
        Object.assign(files, await attempt('addon-files', read, {}));
      }
  // Namespaces are left out of the duplicate check, because several files may create the same namespace.
  const own = addons
    .flatMap((entry) => addonManifests(config, entry, files))
    .filter(({ object }) => object.kind !== 'Namespace');
  const problems = [...twice([...network, ...own]), ...apiProblems(own, kubernetesVersion)];
  if (problems.length === 0) return files;
  const message = `the manifests of the add-ons cannot be used:\n${problems.join('\n')}`;
  return attempt('addon-files', () => Promise.reject(new KeelsonError('kube.manifest', message)), {});
}

async function readManifestFile(file: string, folder: string, field: string): Promise<KubeManifest[]> {
  const bytes = await readNamedBytes(resolvePath(file, folder), field);
  // Bytes that are not valid UTF-8 would reach the cluster as U+FFFD.
  if (!isUtf8(bytes)) {
    const line = bytes.toString().split('\ufffd', 1).join().split('\n').length;
    throw new KeelsonError('config.encoding', `${file}:${line}: is not UTF-8 text`, { where: file });
  }
  const read = readKubeManifests(bytes.toString(), file);
  if (read.length === 0) throw new KeelsonError('kube.manifest', `${file} holds no object`, { where: file });
  return read;
}

/** Reads a file that cluster.yaml refers to. If that fails, the error tells the user to correct `field`. */
export async function readNamedFile(file: string, field: string): Promise<string> {
  return (await readNamedBytes(file, field)).toString();
}

async function readNamedBytes(file: string, field: string): Promise<Buffer> {
  try {
    return await readFile(file);
  } catch (error) {
    throw new KeelsonError('config.unreadable', cannotRead(file, error), {
      where: file,
      action: `Correct ${field} in cluster.yaml: the path is relative to the directory of cluster.yaml. Or put the file there.`,
      cause: error,
    });
  }
}
