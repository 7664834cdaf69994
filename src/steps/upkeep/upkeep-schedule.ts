import { goDurationSeconds } from '../../config/fields/duration.ts';
import { parseSchedule, type Schedule } from '../../config/fields/schedule.ts';
import { CERTIFICATE_MODE, type CertificateSpec, KEY_MODE } from '../../desired/certificates.ts';
import { hasTwoCas } from '../../desired/key-rotation.ts';
import { type OwnTimer, ownTimer, ownTimers } from '../../desired/own-timers.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { certificatesOfVault, dutiesOf, successorOf } from '../../desired/upkeep.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { jobService, jobTimer } from '../../render/timer.ts';
import { upkeepSettings } from '../../render/upkeep-files.ts';
import { upkeepJob } from '../../render/upkeep-job.ts';
import { spaceBounds } from '../../state/etcd/etcd-space.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { leafProblems, readAt } from '../../state/keys/certificates.ts';
import { recordedEncryption } from '../../state/keys/encryption.ts';
import { renewalWindow } from '../../state/keys/renewal.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { endTimers } from '../lib/end-timers.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep } from '../lib/types.ts';

/** The descriptions in the jobs' systemd units. Do not reword them: the next apply would have to rewrite the units in every existing cluster. */
const DESCRIPTIONS = { maintenance: 'Look after etcd’s database', renewal: 'Renew certificates that end soon' };
/** How long after its scheduled time a maintenance job may still begin, unless cluster.yaml sets another limit. */
const LASTS = '2h';
const DAY_MS = 86_400_000;

/** Enables or disables the jobs that a machine runs by itself: maintenance of etcd, and renewal of certificates. */
export const upkeepSchedule = defineStep({
  kind: 'upkeep-schedule',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  title: (_params, on) => `schedule maintenance and renewals on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, 'vault'],
  judge: (_params, view, on) => {
    const over = endedTimers(view, on);
    const ends: Change[] = over.flatMap(({ timerPath, servicePath }) =>
      [timerPath, servicePath].map((path) => ({ summary: `remove ${path}` })),
    );
    const duties = dutiesOf(view.desired, on);
    if (duties.length === 0) return { ...verdictFor(ends), title: `stop scheduled maintenance and renewals on ${on}` };
    const files = factOf(view, on, 'files');
    const units = factOf(view, on, 'units');
    const changes = [
      ...ends,
      ...successors(view, on).map(({ spec, why }) => ({ summary: `issue ${spec.certPath}: ${why}` })),
      ...upkeepFiles(view, on).flatMap((file) => fileChanges(files, file)),
      ...duties.flatMap((name): Change[] => {
        const { timer } = ownTimer(name);
        const unit = units.get(timer);
        return [
          ...(unit?.enabled === true ? [] : [{ summary: `enable ${timer}` }]),
          ...(unit?.active === 'active' ? [] : [{ summary: `start ${timer}` }]),
        ];
      }),
    ];
    // An earlier step of the plan may replace certificates or encryption keys. This step is then needed even if nothing differs yet: the renewal job's settings
    // and the certificates prepared for the next renewal must be updated too.
    const follows = changes.length === 0 && (awaitsCertificates(view, on) || awaitsKeyFile(view, on));
    return verdictFor(follows ? [{ summary: 'prepare the renewal of the new certificates' }] : changes);
  },
  apply: async (_params, ctx, view, on) => {
    const duties = dutiesOf(view.desired, on);
    const over = endedTimers(view, on);
    if (over.length > 0) {
      await endTimers(ctx, over);
      await runOrThrow(ctx, removePaths(over.flatMap(({ servicePath, timerPath }) => [servicePath, timerPath])));
    }
    if (duties.length === 0) {
      await runOrThrow(ctx, removePaths([paths.upkeepFolder, paths.upkeepState]));
      await runOrThrow(ctx, systemctl('daemon-reload'));
      return;
    }
    await runOrThrow(ctx, makeDirectory(`${paths.nextCertificates}/etcd`, '700'));
    const issued: FileSpec[] = [];
    for (const { spec, seconds } of successors(view, on)) {
      const { commonName, ekus, dns, ips } = spec;
      const { algorithm } = view.desired.config.spec.pki;
      const wanted = { commonName, ekus, dns, ips, algorithm, validitySeconds: seconds };
      const leaf = await ctx.pki.issue(wanted, await ctx.vault.etcdCa());
      issued.push({ path: spec.keyPath, content: leaf.key, mode: KEY_MODE });
      issued.push({ path: spec.certPath, content: leaf.certificate, mode: CERTIFICATE_MODE });
    }
    // The machine uses only complete pairs of key and certificate. The old certificates are removed first, so that a pair is complete only after its new
    // certificate was written.
    const old = issued.map(({ path }) => path).filter((path) => path.endsWith('.crt'));
    if (old.length > 0) await runOrThrow(ctx, removePaths(old));
    await placeFiles(ctx, view, on, [...issued, ...upkeepFiles(view, on)]);
    const timers = duties.map((name) => ownTimer(name).timer);
    await runOrThrow(ctx, systemctl('enable', timers));
    await runOrThrow(ctx, systemctl('daemon-reload'));
    await runOrThrow(ctx, systemctl('restart', timers));
  },
});

/** Returns the machine's timers that cluster.yaml no longer enables. */
export function endedTimers(view: View, on: HostId): readonly OwnTimer[] {
  const files = factOf(view, on, 'files');
  const wanted: readonly string[] = ['backup', ...dutiesOf(view.desired, on)];
  return ownTimers.filter(({ name, timerPath }) => !wanted.includes(name) && fileExists(files, timerPath));
}

/**
 * Whether a machine with automatic renewal needs a new certificate from the external etcd's CA. The machine cannot renew such a certificate itself, so keelson
 * stores its successor there in advance. When the certificate is reissued, its successor must be reissued too.
 */
export function awaitsCertificates(view: View, on: HostId): boolean {
  return certificatesOfVault(view.desired, on).some((spec) => leafProblems(view, on, spec).length > 0);
}

/**
 * Whether the machine's certificate renewal job must be updated because this plan begins a new pass (stage) of an encryption change. The job has a copy of
 * kubeadm's configuration, and that copy must refer to the EncryptionConfiguration of the new pass. A rotation of the Kubernetes CA changes the copy too.
 */
function awaitsKeyFile(view: View, on: HostId): boolean {
  const { desired } = view;
  const hasCopy = desired.controlPlanes.has(on) && dutiesOf(desired, on).includes('renewal');
  const { vault } = view.facts;
  const changesCas = vault.is === 'known' && vault.value.is === 'open' && hasTwoCas(vault.value) !== hasTwoCas(desired);
  return hasCopy && (changesCas || desired.encryption?.serial !== recordedEncryption(view)?.serial);
}

interface Successor {
  spec: CertificateSpec;
  why: string;
  /** The validity period of the successor certificate, in seconds from now. */
  seconds: number;
}

/**
 * Returns the successor certificates to issue. A successor is stored on the machine until the renewal job installs it in place of the current certificate. A
 * new successor is issued if the stored one is missing or wrong, or would outlast the current certificate by less than half of `leafValidity`.
 */
function successors(view: View, on: HostId): readonly Successor[] {
  const { text } = factOf(view, on, 'files');
  const life = goDurationSeconds(view.desired.config.spec.pki.leafValidity);
  const authority = tryParseCertificate(view.desired.caCertificate ?? '');
  return certificatesOfVault(view.desired, on).flatMap((present): Successor[] => {
    const current = tryParseCertificate(text.get(present.certPath) ?? '');
    if (current === null) return [];
    const spec = successorOf(present);
    const ends = Date.parse(current.notAfter);
    const seconds = Math.round((ends - readAt(view, on)) / 1000) + life;
    const [problem] = leafProblems(view, on, spec);
    if (problem !== undefined) return [{ spec, seconds, why: problem.why }];
    const next = Date.parse(tryParseCertificate(text.get(spec.certPath) ?? '')?.notAfter ?? '');
    const last = authority === null ? Number.POSITIVE_INFINITY : Date.parse(authority.notAfter) - DAY_MS;
    if (next - ends >= (life * 1000) / 2 || next >= last) return [];
    return [{ spec, seconds, why: 'it would not last much longer than the current one' }];
  });
}

function upkeepFiles(view: View, on: HostId): readonly FileSpec[] {
  const { desired } = view;
  const { config, members, controlPlanes } = desired;
  const { maintenance } = config.spec.etcd;
  const duties = dutiesOf(desired, on);
  const { text } = factOf(view, on, 'files');
  const settings = upkeepSettings({
    socket: socketPath(desired.criSocket),
    member: members.find(({ host }) => host === on)?.name ?? '',
    lasts: goDurationSeconds(maintenance?.lasts ?? LASTS),
    before: renewalWindow(config) / 1000,
    next: certificatesOfVault(desired, on).flatMap(({ certPath }) => {
      const current = tryParseCertificate(text.get(certPath) ?? '');
      if (current === null) return [];
      const at = Math.floor((Date.parse(current.notAfter) - renewalWindow(config, current)) / 1000);
      return [{ at, base: certPath.slice(paths.pkiDirectory.length + 1, -'.crt'.length) }];
    }),
  });
  const kubeadm = duties.includes('renewal') ? controlPlanes.get(on) : undefined;
  const { kubernetesCa, frontProxyCa } = config.spec.pki;
  const hasCompanyCa = kubeadm !== undefined && (kubernetesCa ?? frontProxyCa ?? desired.chains) !== undefined;
  const schedules: Record<(typeof duties)[number], Schedule | null> = {
    maintenance: parseSchedule(maintenance?.schedule ?? ''),
    renewal: renewalTimes(view, on),
  };
  return [
    { path: paths.upkeepJob, mode: '700', content: upkeepJob(spaceBounds, hasCompanyCa) },
    { path: paths.upkeepSettings, mode: '600', content: settings },
    ...(kubeadm === undefined ? [] : [{ path: paths.upkeepKubeadm, mode: '600', content: kubeadm }]),
    ...duties.flatMap((name): FileSpec[] => {
      const { servicePath, timerPath } = ownTimer(name);
      const schedule = schedules[name];
      if (schedule === null) throw new Error(`no schedule for ${name}`);
      const service = jobService(DESCRIPTIONS[name], `${paths.upkeepJob} ${name}`);
      return [
        { path: servicePath, mode: '644', content: service },
        // The certificate renewal also runs after each boot, to finish a renewal that a power failure has interrupted. etcd cannot start with a half-replaced
        // certificate and key.
        {
          path: timerPath,
          mode: '644',
          content: jobTimer(DESCRIPTIONS[name], schedule, { afterBoot: name === 'renewal' }),
        },
      ];
    }),
  ];
}

/**
 * Returns the times at which a machine checks its certificates: every night, or every ten minutes if they are short-lived. Each machine has a different time,
 * so that one machine has finished when the next one begins.
 */
function renewalTimes({ desired }: View, on: HostId): Schedule {
  const place = desired.machines.findIndex(({ id }) => id === on);
  const all = (count: number, from = 0): number[] => Array.from({ length: count }, (_, n) => n + from);
  const rest = { days: all(31, 1), months: all(12, 1), weekdays: all(7), eitherDay: false };
  if (renewalWindow(desired.config) >= 2 * DAY_MS)
    return { ...rest, minutes: [(place * 10) % 60], hours: [(1 + Math.floor(place / 6)) % 24] };
  return { ...rest, minutes: all(6).map((n) => n * 10 + (place % 10)), hours: all(24) };
}
