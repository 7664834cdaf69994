import { BACKUP_SSH_KEY, BACKUP_SSH_KEY_BEFORE, backupTargets } from '../../desired/backup.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { Conditions } from '../../model/kube-shapes.ts';
import { Secret } from '../../model/secret.ts';
import { listAll } from '../../ports/kube-list.ts';
import type { StepContext } from '../../ports/step-context.ts';
import type { VaultState } from '../../ports/vault.ts';
import { backupSettings } from '../../render/backup-files.ts';
import { diffLines } from '../../steps/lib/diff.ts';
import { makeVault } from '../../steps/lib/make-vault.ts';
import { type Change, defineStep, type StepVerdict } from '../../steps/lib/types.ts';
import { backupSecret } from '../facts/backup.ts';
import type { EtcdClusterView, SetDesired } from '../facts/view.ts';
import { accessKey, type BackupFileKey, backupFileKeys, backupSelector } from '../render/backup.ts';
import { BACKUP_JOB_OF_PODS } from '../render/backup-job.ts';
import { fullName, objectNames } from '../render/names.ts';
import { etcdClusterFacts, objectFact } from '../state/set.ts';
import { applyOver, changeOf } from './object.ts';
import { applyObject, removeObject } from './writes.ts';

type OpenVault = Extract<VaultState, { is: 'open' }>;
type Files = Readonly<Record<BackupFileKey, string>>;

/** Creates or updates the CronJob for backups. Starts a backup right after every change, so that problems show up early. */
export const setBackup = defineStep<Record<string, never>, Readonly<Record<string, never>>, EtcdClusterView>({
  kind: 'set-backup',
  risk: 'safe',
  attempts: 3,
  settleMs: 10_000,
  title: () => 'schedule backups',
  reads: () => ['kube'],
  judge: (_params, view): StepVerdict => {
    const { desired } = view;
    const key = `CronJob ${objectNames(desired.config).backup}`;
    const fact = objectFact(view, key);
    const change = fact?.is === 'known' ? changeOf(fact, key) : { summary: `create ${key}` };
    const problem = otherVault(view);
    // A vault problem blocks only changes to backups, so that users without the vault can still change all other settings.
    if (problem !== null)
      return change === null && hasSameTargets(view) ? { is: 'satisfied' } : { is: 'blocked', finding: problem };
    const vault = etcdClusterFacts(view).backup?.vault;
    const open = vault?.is === 'open' ? vault : null;
    const changes: Change[] = [
      ...(open === null ? [{ summary: 'create the vault: backups are encrypted to its identity' }] : []),
      ...(lacksSshKey(desired, open)
        ? [
            {
              summary:
                'create an SSH key in the vault; keelson backup access prints its public key, which the backup targets need',
            },
          ]
        : []),
      ...secretChanges(view, open),
      ...(change === null ? [] : [change]),
    ];
    if (changes.length === 0) return { is: 'satisfied' };
    return { is: 'needed', changes: [...changes, { summary: 'make a backup now' }] };
  },
  apply: async (_params, ctx, view, on) => {
    const { desired } = view;
    const { config } = desired;
    const vault = await vaultFor(ctx, desired);
    const known = await ctx.vault.backupAccess();
    const targets = backupTargets(config);
    const names = targets.map(({ kind, access: name }, n) => [accessKey(kind, n), name] as const);
    const hasSsh = targets.some(({ access: name }) => name === BACKUP_SSH_KEY);
    if (hasSsh) names.push([BACKUP_SSH_KEY_BEFORE, BACKUP_SSH_KEY_BEFORE]);
    const access = names.flatMap(([key, name]) => {
      const content = known.get(name ?? '');
      return content === undefined ? [] : [[key, content.base64()] as const];
    });
    const files = Object.entries(filesOf(desired, vault)).map(([name, text]) => [name, base64(text)] as const);
    await applyObject(ctx, on, { ...backupSecret(config), data: Object.fromEntries([...files, ...access]) });
    const wanted = desired.objects.find(({ kind }) => kind === 'CronJob');
    if (wanted === undefined) throw new KeelsonError('internal', 'there is no CronJob for backups');
    await applyOver(ctx, view, on, wanted);
    await begin(ctx, view, on, wanted);
  },
});

/**
 * Returns a finding when keelson must not update the backup Secret. Either the Secret belongs to somebody else, or the vault that backups are encrypted for is
 * not available. If keelson used a different vault, the owner of the original vault could not decrypt new backups.
 */
function otherVault(view: EtcdClusterView): Finding | null {
  const { secret = null, vault } = etcdClusterFacts(view).backup ?? {};
  const { name } = backupSecret(view.desired.config).metadata;
  if (secret?.isOurs === false)
    return refusal('set.foreign', `Secret ${name} exists, but does not have the labels of this etcd`);
  if (vault?.is === 'sealed') return refusal(vault.code, vault.because);
  if (secret === null) return null;
  if (vault?.is !== 'open')
    return refusal('vault.absent', 'backups are encrypted to the identity of a vault that is not here');
  if (vaultIn(secret.files.settings).clusterUid === vault.identity.clusterUid) return null;
  return refusal('vault.conflict', 'backups are encrypted to the identity of another vault than the one that is here');
}

/** Whether the existing CronJob already has the configured targets. */
function hasSameTargets(view: EtcdClusterView): boolean {
  const { secret = null } = etcdClusterFacts(view).backup ?? {};
  const { settings = '' } = secret?.files ?? {};
  return secret?.isOurs === true && settings === settingsOf(view.desired, vaultIn(settings));
}

/** The part of the backup settings that comes from the vault. */
interface OfVault {
  clusterUid: string;
  /** A digest of the keys and credentials for the backup targets. It changes whenever they do. */
  access: string;
}

function vaultIn(settings = ''): OfVault {
  const found = (pattern: RegExp): string => pattern.exec(settings)?.[1] ?? '';
  return { clusterUid: found(/^cluster_uid='?([\w-]*)/m), access: found(/^# Keys and credentials: (.*)$/m) };
}

function lacksSshKey({ config }: SetDesired, vault: OpenVault | null): boolean {
  const isWanted = backupTargets(config).some(({ access }) => access === BACKUP_SSH_KEY);
  return isWanted && vault?.backupAccess?.has(BACKUP_SSH_KEY) !== true;
}

function secretChanges(view: EtcdClusterView, vault: OpenVault | null): Change[] {
  const { name } = backupSecret(view.desired.config).metadata;
  const { secret = null } = etcdClusterFacts(view).backup ?? {};
  if (secret === null || vault === null) return [{ summary: `create Secret ${name}` }];
  const wanted = filesOf(view.desired, vault);
  return backupFileKeys.flatMap((key) => {
    const now = secret.files[key] ?? '';
    return now === wanted[key]
      ? []
      : [{ summary: `change ${key} in Secret ${name}`, diff: diffLines(now, wanted[key]) }];
  });
}

/** Returns the files that the backup program needs, except keys and credentials. */
function filesOf(desired: SetDesired, { identity, recipients = [], backupAccess }: OpenVault): Files {
  const targets = backupTargets(desired.config);
  const access = targets.map((target) => backupAccess?.get(target.access ?? '') ?? '-').join(' ');
  return {
    job: BACKUP_JOB_OF_PODS,
    settings: settingsOf(desired, { clusterUid: identity.clusterUid, access }),
    recipients: recipients.map((recipient) => `${recipient}\n`).join(''),
    'cluster.yaml': desired.text,
  };
}

function settingsOf({ config }: SetDesired, vault: OfVault): string {
  const targets = backupTargets(config);
  const settings = backupSettings({
    ...vault,
    cluster: fullName(config),
    etcdClusterId: '',
    kubernetesVersion: '',
    member: '',
    socket: '',
    needs: targets.some(({ kind }) => kind === 'ssh') ? ['sftp'] : [],
    keep: config.spec.backup?.keep ?? {},
    targets: targets.map(({ label, kind, words }) => [label, kind, ...words]),
  });
  return `${settings}service=${objectNames(config).service}\n`;
}

/** Returns the open vault, and creates it if it is missing. If backups go to an SSH target, also creates the SSH key for them, unless the vault has one. */
async function vaultFor(ctx: StepContext, desired: SetDesired): Promise<OpenVault> {
  const { vault, pki } = ctx;
  if ((await vault.read()).is === 'absent') await makeVault(ctx, desired.config.metadata.name);
  const before = await vault.read();
  if (before.is === 'open' && lacksSshKey(desired, before)) {
    // Every version of OpenSSH can read this type of key in PEM.
    const { key } = await pki.createKeyPair('ecdsa-p256');
    await vault.storeBackupAccess(BACKUP_SSH_KEY, key);
  }
  const state = await vault.read();
  if (state.is === 'open') return state;
  throw new KeelsonError('vault.absent', state.is === 'sealed' ? state.because : 'the vault is gone');
}

function base64(text: string): Secret {
  return new Secret(text).base64();
}

/** Starts a backup now. First deletes backups that are still running with the old settings, because they may wait for an image that can never be pulled. */
async function begin(
  ctx: StepContext,
  { desired: { config } }: EtcdClusterView,
  on: HostId,
  cronJob: KubeObject,
): Promise<void> {
  const { kube, signal, random } = ctx;
  const call = { on, signal };
  const { namespace } = config.metadata;
  const jobs = await listAll(
    kube,
    call,
    { apiVersion: 'batch/v1', kind: 'Job' },
    { namespace, labels: backupSelector(config) },
  );
  if (jobs.is !== 'ok')
    throw new KeelsonError('kube.refused', 'keelson cannot list the backup Jobs', {
      action:
        'Check that the API server is ready and that your kubeconfig may list Jobs. Then run the same command again.',
    });
  for (const job of jobs.objects) {
    const { conditions = [] } = (job.status ?? {}) as Conditions;
    const hasEnded = conditions.some(
      ({ type, status }) => /^(?:Complete|Failed)$/.test(type ?? '') && status === 'True',
    );
    if (!hasEnded) await removeObject(ctx, on, job);
  }
  const { apiVersion, kind, metadata } = cronJob;
  const got = await kube.get(call, { apiVersion, kind, name: metadata.name, namespace });
  if (got.is !== 'ok')
    throw new KeelsonError('kube.refused', `CronJob ${metadata.name} cannot be read`, {
      action: 'Check that the CronJob exists and that your kubeconfig may read it. Then run the same command again.',
    });
  const { jobTemplate } = cronJob.spec as { jobTemplate: { metadata: object; spec: object } };
  const owner = { apiVersion, kind, name: metadata.name, uid: got.object.metadata.uid ?? '', controller: true };
  const made = await kube.create(call, {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      ...jobTemplate.metadata,
      name: `${metadata.name}-${random.hex(4)}`,
      namespace,
      // `kubectl create job --from` sets the same annotation.
      annotations: { 'cronjob.kubernetes.io/instantiate': 'manual' },
      ownerReferences: [owner],
    },
    spec: jobTemplate.spec,
  });
  if (made.is === 'exists' || made.is === 'ok') return;
  throw new KeelsonError(
    'kube.refused',
    `the backup did not start, because keelson could not create a Job from CronJob ${metadata.name}: ${made.message}`,
    { action: 'Give the backup’s pod what the message says it lacks. Then run the same command again.' },
  );
}
