import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type Description, describeCluster } from '../../adoption/describe.ts';
import { type DraftOptions, kubeadmConfigIn } from '../../adoption/draft.ts';
import { hasExpiredCertificates } from '../../adoption/refusals.ts';
import { FIRST_EDITION } from '../../config/defaults.ts';
import { dnsLabel } from '../../config/fields/grammar.ts';
import { recordHostKeys } from '../../host/known-hosts.ts';
import { KeelsonError } from '../../model/errors.ts';
import { textAt } from '../../render/fields.ts';
import { holdsOf } from '../../state/adoption/holds.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { type RecoveredVault, type VaultWritten, writeRecovered } from '../../vault/recover.ts';
import { type Context, type OpenOptions, openContext, vaultFolderOf } from '../open/context.ts';
import { vaultOptions } from '../open/ports.ts';
import { makePlan, refused } from '../run/run.ts';
import { adoptedVault } from './adopted-vault.ts';
import { noteAdoptionFiles, readAdoptionFiles, removeAdoptionFiles, writeNew } from './adoption-files.ts';
import { type AdoptionProposal, type AdoptionReport, proposalOf } from './adoption-report.ts';
import { backUpSurveyed } from './backup.ts';
import { dryRuns } from './dry-run.ts';
import { type Login, type OpenReach, openReach } from './reach.ts';
import { type Surveyed, surveyCluster } from './survey.ts';

export interface AdoptRequest {
  /** The cluster's name; by default kubeadm's `clusterName`. */
  name?: string;
  /** Asks whether to write the files, and to copy the CAs' keys into the vault. */
  confirm: (proposal: AdoptionProposal) => Promise<boolean>;
  note?: (text: string) => void;
  signal: AbortSignal;
}

/** The dependencies of `keelson adopt`. Tests replace them with simulated ones. */
export interface AdoptionDeps {
  reach: Pick<OpenReach, 'clock' | 'given' | 'logIn' | 'kube' | 'etcd' | 'targetOf' | 'hostKeys'>;
  open: (options: OpenOptions) => Promise<Context>;
  writeVault: (context: Context, vault: RecoveredVault) => Promise<VaultWritten>;
  backUp: typeof backUpSurveyed;
}

/**
 * Writes cluster.yaml, patches, a vault and a backup of a running kubeadm cluster, and changes no machine. Returns null if the user did not confirm.
 * `finishAdoption` then lets keelson manage the cluster, and `undoAdoption` removes the files.
 */
export async function adopt(options: OpenOptions, login: Login, request: AdoptRequest): Promise<AdoptionReport | null> {
  const reach = await openReach(login);
  try {
    const writeVault: AdoptionDeps['writeVault'] = (context, vault) => writeRecovered(vaultOptions(context), vault);
    return await adoptWith({ reach, open: openContext, writeVault, backUp: backUpSurveyed }, options, request);
  } finally {
    await reach[Symbol.asyncDispose]();
  }
}

export async function adoptWith(
  deps: AdoptionDeps,
  options: OpenOptions,
  request: AdoptRequest,
): Promise<AdoptionReport | null> {
  const { signal, note = () => {} } = request;
  const { file } = options;
  await clearInterrupted(file);
  mustBeNew([file]);
  if (request.name !== undefined) checkName(request.name);
  const surveyed = await surveyCluster(deps.reach, signal);
  const { survey } = surveyed;
  const name = request.name ?? textAt(kubeadmConfigIn(survey), ['clusterName']) ?? 'kubernetes';
  note('Comparing the running manifests with kubeadm’s dry runs.');
  const described = await describeCluster(
    survey,
    // A name that does not fit must not hide the obstacles.
    { name: dnsLabel.safeParse(name).success ? name : 'kubernetes', ...loginsOf(deps, surveyed) },
    dryRuns(surveyed.hosts, signal),
  );
  if ('refusals' in described) throw refused(described.refusals);
  checkName(name);

  const folder = dirname(resolve(file));
  const files = {
    configuration: resolve(file),
    patches: described.patches.size === 0 ? null : join(folder, 'patches'),
    vault: vaultFolderOf(options, folder, name),
    // No backup is made if etcd's certificates have expired, because etcd then refuses every client.
    backup: hasExpiredCertificates(survey) ? null : join(folder, `${name}-before-adoption.backup`),
  };
  const paths = Object.values(files).flatMap((path) => path ?? []);
  mustBeNew(paths);
  const proposal = proposalOf(survey, described, files);
  if (!(await request.confirm(proposal))) return null;

  await noteAdoptionFiles(file, { state: 'writing', paths });
  try {
    const written = await write(deps, options, { surveyed, described, files }, request);
    await noteAdoptionFiles(file, { state: 'written', paths });
    return { ...proposal, ...written };
  } catch (error) {
    await removeAdoptionFiles(file, paths);
    throw error;
  }
}

async function write(
  { reach, open, writeVault, backUp }: AdoptionDeps,
  options: OpenOptions,
  { surveyed, described, files }: { surveyed: Surveyed; described: Description; files: AdoptionProposal['files'] },
  { signal, note }: AdoptRequest,
): Promise<Omit<AdoptionReport, keyof AdoptionProposal>> {
  // Only the owner may read the patches, because they may contain secret environment variables.
  for (const [path, content] of described.patches)
    await writeNew(join(dirname(files.configuration), path), content, 0o600);
  await writeNew(files.configuration, described.text, 0o644);
  await recordHostKeys(join(files.vault, 'known_hosts'), await reach.hostKeys());
  const context = await open({ ...options, connect: true, lenient: true, edition: FIRST_EDITION });
  try {
    const { subject, ports } = context;
    const { identityMade } = await writeVault(context, await adoptedVault(subject, ports, surveyed.survey, signal));
    if (files.backup !== null) {
      note?.('Saving the data of etcd.');
      // This backup includes the cluster's existing keys for encryption at rest. It can be restored without the vault and without keelson.
      const wanted = {
        out: files.backup,
        force: false,
        identityFile: context.identityFile,
        cluster: subject.config.metadata.name,
      };
      await backUp(surveyed, reach.clock, wanted, signal);
    }
    const { result, view } = await makePlan(subject, ports, { kind: 'apply' }, signal);
    const disruptive = result.ok
      ? result.plan.steps.filter(({ risk }) => risk !== 'safe').map(({ title }) => title)
      : [];
    const firstApply = result.ok ? { steps: result.plan.steps.length, disruptive } : { refusals: result.refusals };
    return { identityMade, holds: holdsOf(view), firstApply, isPreviewComplete: liveCluster(view) !== null };
  } finally {
    await context[Symbol.asyncDispose]();
  }
}

/**
 * Cleans up after an earlier `keelson adopt` that was killed while it wrote its local files. Throws if an earlier adoption has written all its files, but is
 * not finished yet.
 */
async function clearInterrupted(file: string): Promise<void> {
  if (file === '-')
    throw new KeelsonError(
      'usage',
      '-f - does not work with keelson adopt, which writes cluster.yaml to a file and cannot write to standard output',
      {
        action: 'Use -f to name the file that keelson adopt should write, such as cluster.yaml.',
      },
    );
  const before = await readAdoptionFiles(file);
  if (before?.state === 'writing') await removeAdoptionFiles(file, before.paths);
  else if (before !== null)
    throw new KeelsonError('adopt.unfinished', `${file} describes a cluster whose adoption is not finished`);
}

function mustBeNew(paths: readonly string[]): void {
  const taken = paths.find((path) => existsSync(path));
  if (taken === undefined) return;
  throw new KeelsonError('usage', `${taken} exists already, and keelson adopt overwrites nothing`, {
    where: taken,
    action: 'Run the command in an empty directory.',
  });
}

function checkName(name: string): void {
  if (dnsLabel.safeParse(name).success) return;
  throw new KeelsonError('usage', `${JSON.stringify(name)} cannot be the cluster’s name`, {
    action: 'Give --name with lower-case letters, digits and hyphens, such as prod.',
  });
}

/**
 * Returns the SSH settings for cluster.yaml. `ssh` has the defaults, which come from the first machine that the user has named. `sshOf` returns the settings in
 * which one machine differs.
 */
function loginsOf({ reach }: AdoptionDeps, { places }: Surveyed): Pick<DraftOptions, 'ssh' | 'sshOf'> {
  const { user, port, identityFile, proxyJump } = reach.targetOf(reach.given[0] ?? '');
  const other = <T>(value: T, usual: T): T | undefined => (value === usual ? undefined : value);
  return {
    ssh: { user, port: other(port, 22), identityFile, proxyJump },
    sshOf: ({ id, address }) => {
      const own = reach.targetOf(places.get(id)?.login ?? address);
      return { address: other(own.address, address), user: other(own.user, user), port: other(own.port, port) };
    },
  };
}
