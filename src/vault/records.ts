import * as z from 'zod';
import { encryptable } from '../model/encryptable.ts';
import { KeelsonError } from '../model/errors.ts';
import { parseJson } from '../model/fields.ts';
import type { Digest, HostId } from '../model/ids.ts';
import { isKeelsonVersion } from '../model/keelson-version.ts';
import { reveal } from '../model/reveal.ts';
import { Secret } from '../model/secret.ts';
import type { DrillRecord, RehearsalRecord } from '../ports/drill.ts';
import { ENCRYPTION_MARK, type EncryptionRecord, encryptionText } from '../ports/encryption.ts';
import type { CertificatePair } from '../ports/issuer.ts';
import type { KeyRotationRecord } from '../ports/key-rotation.ts';
import type { Removal } from '../ports/removal.ts';
import { type RotationRecord, rotationPasses } from '../ports/rotation.ts';
import {
  type AppliedSettings,
  type ClusterIdentity,
  type ClusterKey,
  clusterKeyNames,
  type Inventory,
  type InventoryHost,
} from '../ports/vault.ts';

// The formats of the vault's files, and their validation. Unknown fields are refused, because every new field must come with a higher version.

/** Increase this when a file's content changes in a way that the present version cannot read. */
const VERSION = 1;

/** The format version of a cluster.age that has a key history. Without a history the file keeps version 1, so that an older keelson can open it. */
const WITH_HISTORY = 2;
/**
 * The format version of cluster.age for an adopted or released cluster. The higher number makes an older keelson refuse the file. That keelson would otherwise
 * overwrite parts of the cluster that keelson does not own.
 */
const ADOPTED = 3;
/** The format version of a cluster.age that has the chain of a company's CA. */
const WITH_CHAINS = 4;
/** The format version of a cluster.age that records the cluster's defaults. An older keelson would switch them off, and so decrypt all Secrets. */
const WITH_DEFAULTS = 5;
/** The format version of inventory.json and joining.json while machines change their addresses. */
const MOVING = 2;
/** The format version of inventory.json during the trial of an upgrade. An older keelson would take the trial for an upgrade. */
const IN_TRIAL = 3;
/** The format version of inventory.json and joining.json with a destroyed machine. An older keelson would ask for its return. */
const WITH_DESTROYED = 4;
/** The newest format version of each kind of file that has more than one. */
const NEWEST: Readonly<Record<string, number>> = {
  cluster: WITH_DEFAULTS,
  inventory: WITH_DESTROYED,
  joining: WITH_DESTROYED,
};

const time = z.iso.datetime();

const keyIds = z.array(z.string()).readonly();
const isTrue = z.literal(true).exactOptional();

const historySchema = z.object({
  serial: z.int().min(0),
  rotations: z
    .array(
      z.object({
        begunAt: z.string(),
        from: keyIds,
        to: keyIds,
        pass: z.enum(rotationPasses),
        back: isTrue,
        ended: isTrue,
      }),
    )
    .readonly(),
  thefts: z.array(z.object({ at: z.string(), keys: keyIds })).readonly(),
});

export const backupKeysSchema = z.object({
  inUse: keyIds,
  encryption: z.enum(['vault', 'own', 'none']),
  history: historySchema,
});

const identitySchema = z.strictObject({
  clusterUid: z.uuid(),
  clusterToken: z.string().min(1),
  createdAt: time,
  etcd: z.strictObject({
    phase: z.enum(['new', 'founding', 'founded', 'handed-over']),
    clusterId: z
      .string()
      .regex(/^[0-9a-f]+$/)
      .exactOptional(),
    foundedAt: time.exactOptional(),
    handedOverAt: time.exactOptional(),
    restoredOn: z
      .string()
      .transform((text) => text as HostId)
      .exactOptional(),
  }),
  seed: z
    .strictObject({
      file: z.string(),
      sha256: z.string(),
      sizeBytes: z.int(),
      createdAt: time,
      revision: z.string(),
      etcdVersion: z.string(),
      bump: z.int(),
    })
    .exactOptional(),
  drains: z.literal(true).exactOptional(),
  // A later edition needs a later format, because this keelson would switch its defaults off.
  defaults: z.literal(1).exactOptional(),
  history: historySchema.exactOptional(),
  chains: z.array(z.strictObject({ chain: z.string(), anchor: z.string() })).exactOptional(),
  releasedAt: time.exactOptional(),
  adopted: z.strictObject({ at: time, unfinished: z.record(z.string(), z.string()).exactOptional() }).exactOptional(),
});

const port = z.int().min(1).max(65_535);

const loginSchema = z.strictObject({
  address: z.string().exactOptional(),
  user: z.string().exactOptional(),
  port: port.exactOptional(),
  identityFile: z.string().exactOptional(),
  proxyJump: z.string().exactOptional(),
});

const appliedSettingsSchema = z.strictObject({
  kubelet: z.record(z.string(), z.unknown()),
  kubeProxy: z.record(z.string(), z.unknown()),
  flags: z.array(z.string()).optional(),
});

const hostSchema = z.strictObject({
  name: z.string().transform((text) => text as HostId),
  address: z.string(),
  machineId: z.string(),
  roles: z.array(z.string()),
  ssh: loginSchema.exactOptional(),
  replaced: z.literal(true).exactOptional(),
  destroyed: z.literal(true).exactOptional(),
  movedFrom: z.array(z.string()).exactOptional(),
});

const joiningSchema = z.strictObject({ hosts: z.array(hostSchema) });

const inventorySchema = z.strictObject({
  clusterUid: z.uuid(),
  appliedAt: time,
  configDigest: z.string().transform((text) => text as Digest),
  kubernetesVersion: z.string(),
  drains: z.literal(true).exactOptional(),
  hosts: z.array(hostSchema),
  ports: z.strictObject({ client: port, peer: port, metrics: port }),
  dataDir: z.string(),
  algorithm: z.enum(['ecdsa-p256', 'rsa-2048']),
  caFingerprint256: z.string().regex(/^[0-9a-f]{64}$/),
  settings: appliedSettingsSchema
    .extend({
      certSANs: z.array(z.string()),
      cni: z.string(),
      criSocket: z.string(),
    })
    .exactOptional(),
  reboot: z
    .strictObject({ of: z.string(), boots: z.record(z.string(), z.string()), since: z.string().exactOptional() })
    .exactOptional(),
  trial: z.strictObject({ version: z.string(), since: time }).exactOptional(),
});

export function encodeIdentity(identity: ClusterIdentity): Secret {
  return new Secret(encode('cluster', identitySchema.parse(identity), versionOf(identity)));
}

/** Returns the lowest format version that holds this identity. */
function versionOf({ defaults, chains, adopted, releasedAt, history }: ClusterIdentity): number {
  if (defaults !== undefined) return WITH_DEFAULTS;
  if (chains !== undefined) return WITH_CHAINS;
  if ((adopted ?? releasedAt) !== undefined) return ADOPTED;
  return history === undefined ? VERSION : WITH_HISTORY;
}

export function decodeIdentity(text: Secret, where: string): ClusterIdentity {
  return decode('cluster', identitySchema, reveal(text), where);
}

export function encodeInventory(inventory: Inventory): string {
  const version = Math.max(versionOfHosts(inventory.hosts), inventory.trial === undefined ? VERSION : IN_TRIAL);
  return encode('inventory', inventorySchema.parse(inventory), version);
}

function versionOfHosts(hosts: readonly InventoryHost[]): number {
  if (hosts.some(({ destroyed }) => destroyed)) return WITH_DESTROYED;
  return hosts.some(({ movedFrom }) => movedFrom !== undefined) ? MOVING : VERSION;
}

export function decodeInventory(text: string, where: string): Inventory {
  return decode('inventory', inventorySchema, text, where);
}

export function encodeJoining(hosts: readonly InventoryHost[]): string {
  return encode('joining', joiningSchema.parse({ hosts }), versionOfHosts(hosts));
}

export function decodeJoining(text: string, where: string): readonly InventoryHost[] {
  return decode('joining', joiningSchema, text, where).hosts;
}

export function encodeAppliedSettings(told: AppliedSettings): string {
  return encode('told', appliedSettingsSchema.parse(told));
}

export function decodeAppliedSettings(text: string, where: string): AppliedSettings {
  return decode('told', appliedSettingsSchema, text, where);
}

const drillSchema = z.object({
  keelson: z.literal('drill'),
  version: z.literal(VERSION),
  clusterUid: z.string(),
  drill: z.object({
    at: time,
    backup: z.string(),
    seconds: z.number(),
    objects: z.int(),
    notTested: z.int(),
    failure: z.string().exactOptional(),
  }),
});

export function encodeDrill(drill: DrillRecord, clusterUid: string): string {
  return encode('drill', { clusterUid, drill });
}

/**
 * Returns null for a record that is damaged, as by a git conflict: a report must never lock a user out of the vault. Also returns null for the record of another
 * cluster, which an older keelson leaves in place when it resets that cluster.
 */
export function decodeDrill(text: string, clusterUid: string): DrillRecord | null {
  const record = text === '' ? undefined : drillSchema.safeParse(parseJson(text), { jitless: true }).data;
  return record?.clusterUid === clusterUid ? record.drill : null;
}

const rehearsalSchema = z.object({
  keelson: z.literal('rehearsal'),
  version: z.literal(VERSION),
  clusterUid: z.string(),
  rehearsal: z.object({ at: time, version: z.string().regex(/^v\d+\.\d+\.\d+/), failure: z.string().exactOptional() }),
});

export function encodeRehearsal(rehearsal: RehearsalRecord, clusterUid: string): string {
  return encode('rehearsal', { clusterUid, rehearsal });
}

/** Returns null in the same cases as {@link decodeDrill}. */
export function decodeRehearsal(text: string, clusterUid: string): RehearsalRecord | null {
  const record = text === '' ? undefined : rehearsalSchema.safeParse(parseJson(text), { jitless: true }).data;
  return record?.clusterUid === clusterUid ? record.rehearsal : null;
}

const removalsSchema = z.strictObject({
  removals: z.array(
    z.strictObject({
      list: z.enum(['recipients', 'admins']),
      id: z.string(),
      name: z.string().exactOptional(),
      at: time,
      keys: keyIds,
      credentials: z.array(z.string()),
      returned: isTrue,
    }),
  ),
});

export function encodeRemovals(removals: readonly Removal[]): Secret {
  return new Secret(encode('removals', { removals }));
}

export function decodeRemovals(text: Secret, where: string): readonly Removal[] {
  return decode('removals', removalsSchema, reveal(text), where).removals;
}

const accessSchema = z.strictObject({ access: z.record(z.string(), z.string()) });

export function encodeBackupAccess(access: ReadonlyMap<string, Secret>): Secret {
  const texts = Object.fromEntries([...access].map(([name, text]) => [name, reveal(text)]));
  return new Secret(encode('backup-access', { access: texts }));
}

export function decodeBackupAccess(text: Secret, where: string): ReadonlyMap<string, Secret> {
  const { access } = decode('backup-access', accessSchema, reveal(text), where);
  return new Map(Object.entries(access).map(([name, content]) => [name, new Secret(content)]));
}

const pairSchema = z.strictObject({ certificate: z.string(), key: z.string() });
const rotationSchema = z.strictObject({
  clusterUid: z.uuid(),
  etcdCa: z.strictObject({
    pass: z.enum(rotationPasses),
    back: z.literal(true).exactOptional(),
    begunAt: time,
    former: pairSchema,
    next: pairSchema,
    cross: z.string().exactOptional(),
    lent: pairSchema.exactOptional(),
    outright: z.literal(true).exactOptional(),
  }),
});

export function encodeRotation({ former, next, lent, ...state }: RotationRecord, clusterUid: string): Secret {
  const plain = ({ certificate, key }: CertificatePair) => ({ certificate, key: reveal(key) });
  const etcdCa = {
    ...state,
    former: plain(former),
    next: plain(next),
    ...(lent === undefined ? {} : { lent: plain(lent) }),
  };
  return new Secret(encode('rotation', rotationSchema.parse({ clusterUid, etcdCa })));
}

export function decodeRotation(text: Secret, where: string): { clusterUid: string; record: RotationRecord } {
  const { clusterUid, etcdCa } = decode('rotation', rotationSchema, reveal(text), where);
  const sealed = ({ certificate, key }: z.infer<typeof pairSchema>) => ({ certificate, key: new Secret(key) });
  const { former, next, lent, ...state } = etcdCa;
  const pairs = { former: sealed(former), next: sealed(next), ...(lent === undefined ? {} : { lent: sealed(lent) }) };
  return { clusterUid, record: { ...state, ...pairs } };
}

const keySchema = z.strictObject({ public: z.string(), key: z.string() });
const keyRotationSchema = z.strictObject({
  clusterUid: z.uuid(),
  pass: z.enum(rotationPasses),
  back: z.literal(true).exactOptional(),
  begunAt: time,
  cross: z.string().exactOptional(),
  stolen: z.literal(true).exactOptional(),
  keyLost: z.literal(true).exactOptional(),
  keys: z.array(z.strictObject({ name: z.enum(clusterKeyNames), former: keySchema, next: keySchema })).min(1),
});

export function encodeKeyRotation({ keys, ...state }: KeyRotationRecord, clusterUid: string): Secret {
  const plain = (pair: ClusterKey) => ({ public: pair.public, key: reveal(pair.key) });
  const listed = [...keys].map(([name, { former, next }]) => ({ name, former: plain(former), next: plain(next) }));
  return new Secret(encode('key-rotation', keyRotationSchema.parse({ clusterUid, ...state, keys: listed })));
}

export function decodeKeyRotation(text: Secret, where: string): { clusterUid: string; record: KeyRotationRecord } {
  const { clusterUid, keys, ...state } = decode('key-rotation', keyRotationSchema, reveal(text), where);
  const sealed = (pair: z.infer<typeof keySchema>) => ({ public: pair.public, key: new Secret(pair.key) });
  const pairs = keys.map(({ name, former, next }) => [name, { former: sealed(former), next: sealed(next) }] as const);
  return { clusterUid, record: { ...state, keys: new Map(pairs) } };
}

const stateSchema = z.object({
  serial: z.int().min(1),
  reads: z.array(z.string()),
  writes: z.string().nullable(),
  wanted: z.string().nullable(),
  resources: z.array(z.enum(encryptable)),
  since: z.int(),
  rotation: z.strictObject({ begunAt: time, stolen: z.literal(true).exactOptional() }).exactOptional(),
});
const encryptionSchema = z.strictObject({
  clusterUid: z.uuid(),
  state: stateSchema.strict(),
  keys: z.record(z.string(), z.string()),
});

export function encodeEncryption({ state, keys }: EncryptionRecord, clusterUid: string): Secret {
  const texts = Object.fromEntries([...keys].map(([name, key]) => [name, reveal(key)]));
  return new Secret(encode('encryption', { clusterUid, state: stateSchema.parse(state), keys: texts }));
}

export function decodeEncryption(text: Secret, where: string): { clusterUid: string; record: EncryptionRecord } {
  const { clusterUid, state, keys } = decode('encryption', encryptionSchema, reveal(text), where);
  const sealed = new Map(Object.entries(keys).map(([name, key]) => [name, new Secret(key)]));
  return { clusterUid, record: { state, keys: sealed } };
}

/** Parses a control plane's EncryptionConfiguration file. Returns null unless the text is exactly what `encryptionText` generates. */
export function parseEncryptionText(text: string): EncryptionRecord | null {
  const state = stateSchema.safeParse(parseJson(text.slice(ENCRYPTION_MARK.length, text.indexOf('\n')))).data;
  const found = [...text.matchAll(/\{ name: (\S+), secret: "(\S{44})" \}/g)];
  const keys = new Map(found.map(([, name = '', key = '']) => [name, new Secret(key)]));
  if (state === undefined || state.reads.some((name) => !keys.has(name))) return null;
  return reveal(encryptionText({ state, keys })) === text ? { state, keys } : null;
}

/**
 * Returns the content of a CA key file: a header line with version and cluster, then the key. PEM readers skip text before the first PEM line, so openssl and
 * kubeadm accept the decrypted file unchanged.
 */
export function encodeCaKey(key: Secret, clusterUid: string): Secret {
  return new Secret(`keelson CA key, version ${VERSION}, cluster ${clusterUid}\n${reveal(key)}`);
}

export function decodeCaKey(text: Secret, where: string): { key: Secret; clusterUid: string } {
  const [header = '', ...rest] = reveal(text).split('\n');
  const [, version, clusterUid] = /^keelson CA key, version (\d+), cluster (\S+)$/.exec(header) ?? [];
  if (version === undefined || clusterUid === undefined) throw damaged(where, 'it does not begin as a keelson CA key');
  checkVersion(Number(version), where);
  return { key: new Secret(rest.join('\n')), clusterUid };
}

const RECIPIENTS_HEADER = '# keelson vault recipients, version ';

/** Returns the text of recipients.txt, which `age -R` also accepts. */
export function encodeRecipients(recipients: readonly string[]): string {
  return `${RECIPIENTS_HEADER}${VERSION}\n# The sealed files of this folder can be opened by the identities of:\n${recipients.join('\n')}\n`;
}

export function decodeRecipients(text: string, where: string): string[] {
  const lines = text.split('\n').map((line) => line.trim());
  const first = lines[0] ?? '';
  if (!first.startsWith(RECIPIENTS_HEADER)) throw damaged(where, 'its first line is not the expected one');
  checkVersion(Number(first.slice(RECIPIENTS_HEADER.length)), where);
  return lines.filter((line) => line !== '' && !line.startsWith('#'));
}

/** The file has no format number, because every keelson must be able to read it. Later versions may add lines. */
export function encodeChangedBy(version: string): string {
  return `${version}\n`;
}

export function decodeChangedBy(text: string, where: string): string {
  const version = text.trim().split(/\s/)[0] ?? '';
  if (isKeelsonVersion(version)) return version;
  throw damaged(where, 'it must begin with a version of keelson, such as 1.2.3');
}

const copySchema = z.strictObject({ files: z.record(z.string(), z.string()) });

/** Returns the content of a backup's vault.age: the text of each file, by its name. */
export function encodeCopy(files: Readonly<Record<string, string>>): Secret {
  return new Secret(encode('vault', { files }));
}

export function decodeCopy(text: Secret, where: string): Readonly<Record<string, string>> {
  return decode('vault', copySchema, reveal(text), where).files;
}

export function encodePlan(digest: Digest, plan: unknown): string {
  return encode('plan', { digest, masked: true, plan });
}

/** Whether a file that begins with this text is a plan from {@link encodePlan}, and so is masked. */
export function beginsAsMaskedPlan(head: string): boolean {
  return /^\{\s+"keelson": "plan",\s+"version": 1,\s+"digest": "[^"]*",\s+"masked": true,/.test(head);
}

/** `masked` is absent in the plans of earlier versions, which did not mask secrets. */
const planSchema = z.strictObject({ digest: z.string(), masked: z.literal(true).optional(), plan: z.unknown() });

export function decodePlan(text: string, where: string): z.infer<typeof planSchema> {
  return decode('plan', planSchema, text, where);
}

export function encodeJournalHeader(run: string): string {
  return JSON.stringify({ keelson: 'journal', version: VERSION, run });
}

export function encode(kind: string, content: object, version = VERSION): string {
  return `${JSON.stringify({ keelson: kind, version, ...content }, null, 2)}\n`;
}

export function decode<T>(kind: string, schema: z.ZodType<T>, text: string, where: string): T {
  const { keelson, version, ...content } = decodeHeader(text, where);
  if (keelson !== kind) throw damaged(where, `it is not a keelson ${kind} file`);
  checkVersion(version, where, NEWEST[kind]);
  const result = schema.safeParse(content, { jitless: true });
  if (result.success) return result.data;
  const issue = result.error.issues[0];
  throw damaged(where, `${issue?.path.join('.') || 'content'}: ${issue?.message ?? 'not as expected'}`);
}

const headerSchema = z.looseObject({ keelson: z.string(), version: z.int().min(1) });

export function decodeHeader(text: string, where: string): z.infer<typeof headerSchema> {
  try {
    return headerSchema.parse(JSON.parse(text));
  } catch {
    throw damaged(where, 'it is not JSON with a version');
  }
}

export function checkVersion(version: number, where: string, newest = VERSION): void {
  if (version >= VERSION && version <= newest) return;
  if (!(version > VERSION)) throw damaged(where, 'it has no known version');
  throw new KeelsonError(
    'vault.version',
    `${where} has format version ${version}, but this keelson reads only up to version ${newest}.`,
    { where, action: 'Use the version of keelson that wrote the file, or a newer one.' },
  );
}

export function damaged(where: string, why: string): KeelsonError {
  return new KeelsonError('vault.unreadable', `${where} is damaged: ${why}.`, { where });
}
