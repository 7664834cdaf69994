import { criSocketOf } from '../../adoption/draft.ts';
import { paths } from '../../desired/paths.ts';
import { seenIn } from '../../facts/survey/cluster.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { word } from '../../model/shell-word.ts';
import { manifestImage } from '../../render/manifest.ts';
import { furtherImage, restoreImageWarnings } from '../../state/etcd/restore-image.ts';
import { factIfKnown } from '../../state/fact.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { hostsOf, unseenIn } from './common.ts';
import type { Answer, InspectInput } from './types.ts';

const TRY = 'Find the job’s newest backup file, check that a copy is on another machine, and try a restore.';

/**
 * Lists the cron jobs, timers and CronJobs that seem to save etcd's data. Such a job does not prove that a backup exists. keelson cannot see jobs that run
 * outside the cluster and its machines.
 */
export function backups(input: InspectInput): Answer {
  const { survey, cronJobs, login } = input;
  const onMachines = Map.groupBy(
    seenIn(survey).flatMap(({ id, seen }) => seen.jobs.flatMap((job) => (job.does === 'backup' ? { id, ...job } : []))),
    ({ name }) => sanitizedLine(name),
  );
  const inCluster = cronJobs.is === 'known' ? cronJobs.value : [];
  const names = [...onMachines.keys(), ...inCluster.flatMap(({ name, isSuspended }) => (isSuspended ? [] : name))];
  const none = finding(
    'inspect.no-backup',
    'warning',
    'no cron job, timer or CronJob was found that saves etcd’s data',
    {
      action: `Unless you know of a backup, make one now: keelson backup create ${[...login.hosts.map((host) => `--host ${host}`), ...login.flags].join(' ')}`,
    },
  );
  return {
    summary: names.length === 0 ? 'none found' : `found ${joinWords(names, 3)}`,
    findings: [
      ...(names.length === 0 ? [none] : []),
      ...restoreImages(input),
      ...[...onMachines].map(([name, on]) =>
        finding(
          'inspect.job',
          'info',
          `the scheduled job ${name} on ${hostsOf(on)} seems to back up etcd, but keelson has not tested its backups`,
          { action: TRY },
        ),
      ),
      ...inCluster.map(({ name, isSuspended, lastSuccess }) => {
        const last = lastSuccess === null ? 'reports no success' : `last succeeded on ${lastSuccess.slice(0, 10)}`;
        const message = `the CronJob ${name} seems to save etcd’s data, and ${isSuspended ? 'is suspended' : last}`;
        const action = isSuspended ? 'Find out why, and resume it.' : TRY;
        return finding('inspect.job', isSuspended ? 'warning' : 'info', message, { action });
      }),
    ],
    unchecked: [
      ...(names.length === 0 ? [] : ['whether these backups exist and can be restored']),
      ...unseenIn(survey, 'control-plane', 'etcd'),
      ...(cronJobs.is === 'unknown' ? [`CronJobs: ${sanitizedLine(cronJobs.because)}`] : []),
    ],
  };
}

function restoreImages({ survey, status }: InspectInput): readonly Finding[] {
  const withContainerd = seenIn(survey).filter((machine) => criSocketOf(machine).includes('containerd'));
  const members = withContainerd.flatMap(({ id: host, seen }) => {
    const image = manifestImage(seen.manifests.get(paths.manifest) ?? '');
    const present = 'unread' in status ? undefined : factIfKnown(status.view.facts, host, 'images');
    return present?.includes(furtherImage(image) ?? '') ? [] : [{ host, image }];
  });
  return restoreImageWarnings(
    members,
    (further) => `Pull it now on each of these machines: ctr -n k8s.io images pull ${word(further)}`,
  );
}
