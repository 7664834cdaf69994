import { join } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';
import { pathWord } from '../../model/shell-word.ts';
import type { EtcdClusterConfig } from '../../operations/etcd-cluster/read.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { nextCommand } from '../next-command.ts';
import { openOptions, withCluster } from '../open.ts';
import type { Session } from '../session.ts';
import { pluralize } from '../views/human/text.ts';

export const render: Handler = async (session, [directory], options) => {
  const { readEtcdCluster } = await import('../../operations/etcd-cluster/read.ts');
  const opened = await openOptions(session);
  const folder = { directory: directory as string, force: options.force === true };
  const manifests = { founded: options.founded === true, rbac: options.rbac === true };
  const etcd = await readEtcdCluster(opened);
  if (options.monitoring === true) {
    if (etcd === null) return renderForPrometheus(session, opened, folder);
    throw new KeelsonError(
      'usage',
      '--monitoring is for a cluster of machines, and this file describes an EtcdCluster',
      {
        action: 'Configure Prometheus to scrape the port etcd-metrics of the etcd pods.',
      },
    );
  }
  return etcd === null
    ? renderMachines(session, opened, folder)
    : renderManifests(session, etcd, { ...folder, ...manifests });
};

interface Folder {
  directory: string;
  force: boolean;
}

async function renderMachines(session: Session, { text }: { text?: string }, folder: Folder): Promise<number> {
  return withCluster(
    session,
    async ({ ports, subject }) => {
      const { renderCluster } = await import('../../operations/render/render.ts');
      const report = await renderCluster(
        { subject, vault: ports.vault, bundleKubeadm: ports.bundleKubeadm, ...folder },
        session.interruption.cancel,
      );
      const written = report.files.filter((f) => f.file !== null);
      await session.print(document('Rendered', report), () => [
        `${pluralize(written.length, 'file')} in ${report.directory}; files.txt there lists all, also the ${report.files.length - written.length} that are made elsewhere.`,
      ]);
      return 0;
    },
    { connect: false, offline: true, cached: true, ...(text === undefined ? {} : { text }) },
  );
}

async function renderForPrometheus(session: Session, { text }: { text?: string }, folder: Folder): Promise<number> {
  return withCluster(
    session,
    async ({ subject: { config } }) => {
      const { renderMonitoring } = await import('../../operations/render/render-monitoring.ts');
      const report = await renderMonitoring({ config, ...folder });
      await session.print(document('RenderedMonitoring', report), () => [
        `${pluralize(report.files.length, 'file')} in ${report.directory}:`,
        '  prometheus.yaml       a whole configuration for Prometheus, which loads alerts.yaml',
        '  scrape-configs.yaml   only its jobs, for a Prometheus that you have already',
        '  alerts.yaml           the alert rules',
        '  dashboards/           for Grafana',
        'Write them again when the machines or the schedule of backups change.',
      ]);
      return 0;
    },
    { connect: false, software: 'unread', ...(text === undefined ? {} : { text }) },
  );
}

async function renderManifests(
  session: Session,
  config: EtcdClusterConfig,
  options: Folder & { founded: boolean; rbac: boolean },
): Promise<number> {
  const { renderEtcdCluster } = await import('../../operations/etcd-cluster/render.ts');
  const report = await renderEtcdCluster({ config, ...options });
  await session.print(document('RenderedManifests', report), () => [
    `${pluralize(report.objects.length, 'manifest')} in ${report.directory}.`,
    `next: kubectl apply -k ${pathWord(report.directory)}`,
    ...(options.founded
      ? []
      : [
          `      when all members are ready: ${nextCommand(session.options, 'apply')}, so that a lost volume never bootstraps a second cluster`,
        ]),
    ...(report.secrets.length === 0
      ? []
      : [`The pods wait for ${report.secrets.join(' and ')}: keelson apply issues these certificates.`]),
    ...(report.role === null
      ? []
      : [
          `The permissions that keelson needs are in ${join(report.directory, report.role.file)}. To give them to somebody:`,
          `      kubectl create rolebinding ${report.role.name} --role=${report.role.name} --user=NAME --namespace=${config.metadata.namespace}`,
        ]),
  ]);
  return 0;
}
