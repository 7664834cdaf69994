import { KeelsonError } from '../../model/errors.ts';
import { commandText } from '../../model/shell-word.ts';
import type { HostKeyScan, ScannedHost, TrustRequest } from '../../operations/machines/trust.ts';
import type { OpenOptions } from '../../operations/open/context.ts';
import { document } from '../../operations/reports/document.ts';
import { fingerprintsIn, isExpected, refuseUnknownKeys } from '../consents.ts';
import type { Handler } from '../define.ts';
import { nextCommand } from '../next-command.ts';
import { openOptions } from '../open.ts';
import type { Session } from '../session.ts';
import { pluralize } from '../views/human/text.ts';
import { hostKeyLines } from '../views/human/trust.ts';

/**
 * The maximum number of host key scans. Each jump host in a chain needs one more scan, because machines behind it can be scanned only after its key is
 * recorded. Longer chains are not expected.
 */
const ROUNDS = 4;

export const hostsTrust: Handler = async (session, [hosts], options) => {
  const open = await openOptions(session);
  const request: Request = {
    hosts: hosts as readonly string[],
    fingerprints: fingerprintsIn(options),
    acceptsAll: options.acceptNewKeys === true,
    replace: (options.replace ?? []) as readonly string[],
  };
  const replaceAll = options.replaceAll === true;
  const trusted = await trustHosts(session, open, request, replaceAll);
  return finish(session, trusted, replaceAll ? 'restore latest' : nextOf(request, trusted.replaced));
};

interface Request extends TrustRequest {
  /** Whether unknown keys are recorded without a question. */
  acceptsAll?: boolean;
  /** Whether `apply --rebuild` asks. That flag confirms a replacement, but no key: its user may not expect another machine. */
  isRebuild?: boolean;
}

interface Trusted {
  scan: HostKeyScan;
  /** The addresses whose SSH host keys this command has recorded. */
  recorded: ReadonlySet<string>;
  replaced: ReadonlySet<string>;
}

/** Shows the machines' host keys, asks the user, and records the new ones. */
export async function trustHosts(
  session: Session,
  open: OpenOptions,
  request: Request,
  replaceAll: boolean,
): Promise<Trusted> {
  if (!replaceAll) return scanAndRecord(session, open, request);
  const { withMachinesForgotten } = await import('../../operations/machines/replacement.ts');
  await mayReplace(session, ['in the cluster'], 'Is every machine that was');
  // `--replace-all` names all machines.
  const acceptsAll = request.acceptsAll === true || session.options.yes;
  return withMachinesForgotten(open, () => scanAndRecord(session, open, { ...request, acceptsAll }));
}

async function scanAndRecord(session: Session, open: OpenOptions, request: Request): Promise<Trusted> {
  const { recordScanned, refuseChangedKeys, scanCluster, unrecorded } = await import(
    '../../operations/machines/trust.ts'
  );
  const { replace } = request;
  const { keepMachines, recordReplacements, replaceable } = await import('../../operations/machines/replacement.ts');
  const gone = await replaceable(open, replace);
  const recorded = new Set<string>();
  const replaced = new Set<string>();
  for (let round = 1; ; round += 1) {
    const scan = await scanCluster(open, request, session.interruption.cancel);
    session.tell(hostKeyLines(scan, session.err, session.columns).join('\n'));
    refuseChangedKeys(scan, replace);
    const fresh = unrecorded(scan, replace);
    const taking = gone.filter((name) => !replaced.has(name) && isSeen(scan, name));
    if (request.isRebuild !== true) await mayReplace(session, taking);
    await mayRecord(session, fresh, request);
    // The replacement is recorded in the vault first, and the new host key second. Otherwise, after an interruption, keelson could mistake the new machine for
    // the old one.
    await recordReplacements(open, taking);
    for (const name of taking) replaced.add(name);
    if (fresh.length > 0) {
      await recordScanned(scan, fresh);
      for (const { place } of fresh) recorded.add(place);
    }
    if (fresh.some((f) => f.host === null) && behindJumpHost(scan) && round < ROUNDS) continue;
    const same = request.hosts.filter((name) => !replaced.has(name) && isSeen(scan, name));
    for (const name of await keepMachines(open, same)) session.tell(`${name} is not replaced any more.`);
    return { scan, recorded, replaced };
  }
}

function isSeen({ scanned }: HostKeyScan, name: string): boolean {
  return scanned.some(({ host, result }) => host === name && result.is === 'seen');
}

/** Whether a machine could not be scanned because the key of its jump host was still unknown. */
function behindJumpHost({ scanned }: HostKeyScan): boolean {
  return scanned.some(({ result }) => result.is === 'failed' && result.error.code === 'host.key-unknown');
}

/** Asks the user whether to record new host keys. A key that matches its expected fingerprint needs no answer, and `--yes` answers for the named machines. */
async function mayRecord(session: Session, fresh: readonly ScannedHost[], request: Request): Promise<void> {
  const isNamed = session.options.yes && request.isRebuild !== true;
  const named = isNamed ? [...request.hosts.map((one) => one.split('=')[0]), ...request.replace] : [];
  const open = fresh.flatMap(({ host, place, result }) => {
    const name = host ?? place;
    if (result.is !== 'seen' || result.matches === true) return [];
    const shown = result.keys.map(({ fingerprint }) => fingerprint);
    if (isExpected(request.fingerprints, name, shown) || request.acceptsAll === true || named.includes(name)) return [];
    return shown.slice(0, 1).map((fingerprint) => ({ host: name, fingerprint }));
  });
  if (open.length === 0) return;
  if (request.isRebuild === true && (session.options.yes || !session.io.interactive)) throw otherKey(open);
  refuseUnknownKeys(session, open);
  const prompter = session.ask('--accept-new-keys');
  const question = `Have you compared the fingerprints? Record ${pluralize(open.length, 'key')} as ${open.map((f) => f.host).join(', ')}?`;
  if (!(await prompter.confirm(question)))
    throw new KeelsonError('usage', 'you did not confirm the host keys, so nothing was recorded', {
      action: 'Compare the fingerprints with those that the machines’ consoles show. Then run the same command again.',
    });
}

function otherKey(open: readonly { host: string; fingerprint: string }[]): KeelsonError {
  const message = open.map(({ host, fingerprint }) => `${host} shows another host key than before: ${fingerprint}`);
  return new KeelsonError('host.key-changed', message.join('\n'), {
    action:
      'Compare it with the key that the machine’s console shows. If you have recreated the machine, write that fingerprint into its ssh.hostKey, and run the same command again. At a terminal, the command asks if you leave out --yes.',
  });
}

/** Asks the user to confirm that the replaced machines are permanently gone. Their etcd data and the volumes on their disks are then lost. */
async function mayReplace(
  session: Session,
  names: readonly string[],
  which = 'Is the machine that was',
): Promise<void> {
  if (names.length === 0 || session.options.yes) return;
  const prompter = session.ask('--yes');
  const question = `${which} ${names.join(', ')} permanently lost? Its data is given up, and the machine that answers now takes its place.`;
  if (!(await prompter.confirm(question)))
    throw new KeelsonError(
      'usage',
      'you did not confirm that the old machine is permanently lost, so nothing was recorded',
      {
        action:
          'Do not replace a machine that may come back. If it is permanently lost, run keelson hosts trust --replace NAME (or --replace-all for all machines), and answer yes.',
      },
    );
}

/**
 * Returns the command to suggest after `hosts trust`. A machine given as `NAME=ADDRESS` is not in cluster.yaml. It counts as a former machine of the cluster,
 * so the suggestion is to `reset` it.
 */
function nextOf({ hosts }: TrustRequest, replaced: ReadonlySet<string>): string {
  const former = hosts.filter((host) => host.includes('='));
  if (former.length > 0) return commandText('reset', ...former);
  return replaced.size > 0 ? 'plan' : 'check';
}

async function finish(session: Session, { scan, recorded, replaced }: Trusted, next: string): Promise<number> {
  const hosts = scan.scanned.map(({ host, place, result }) => ({
    host,
    place,
    recorded: recorded.has(place) ? 'now' : result.is === 'seen' ? 'before' : 'no',
    ...(host !== null && replaced.has(host) ? { replaced: true } : {}),
    keys: result.is === 'seen' ? result.keys.map(({ type, fingerprint }) => ({ type, fingerprint })) : [],
    ...(result.is === 'failed' ? { error: result.error.toJSON() } : {}),
  }));
  const failed = scan.scanned.flatMap(({ result }) => (result.is === 'failed' ? [result.error] : []));
  await session.print(document('HostKeys', { cluster: scan.cluster, file: scan.knownHostsFile, hosts }), () => [
    ...(recorded.size > 0 ? [`${pluralize(recorded.size, 'key')} recorded in ${scan.knownHostsFile}.`] : []),
    ...(recorded.size === 0 && failed.length === 0 ? ['Nothing new to record.'] : []),
    ...[...replaced].map(
      (name) => `${name} is another machine from now on: keelson plan shows how it takes the old one’s place.`,
    ),
    ...(failed.length > 0 ? [] : [`next: ${nextCommand(session.options, next)}`]),
  ]);
  const [first] = failed;
  if (first !== undefined) throw first;
  return 0;
}
