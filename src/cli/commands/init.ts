import { dirname, join } from 'node:path';
import { KeelsonError } from '../../model/errors.ts';
import { pathWord } from '../../model/shell-word.ts';
import type { EtcdClusterAnswers } from '../../operations/init.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { imported, importLines } from '../init/from.ts';
import {
  checkBundle,
  checkVirtualIp,
  entrance,
  type Given,
  hostsOf,
  podNetwork,
  source,
  topologyOf,
  word,
} from '../init/given.ts';
import { inFlags } from '../init/in-flags.ts';
import { locate, machineNotes } from '../init/machines.ts';
import { type Answers, askRest } from '../init/questions.ts';
import { DEFAULT_FILE, nextCommand } from '../next-command.ts';
import type { Session } from '../session.ts';

export const init: Handler = async (session, _args, options) => {
  const { checkAbsent, clusterFile, etcdClusterFile, flannelIn, podNetworkNotes, writeClusterFile } = await import(
    '../../operations/init.ts'
  );
  const ofEtcd = options.kind === 'EtcdCluster';
  const { file: named } = session.options;
  const file = ofEtcd && named === DEFAULT_FILE ? 'etcd.yaml' : named;
  const [force, full] = [options.force === true, options.full === true];
  if (file === '-' && session.options.output !== 'human')
    throw new KeelsonError(
      'usage',
      `--file - writes cluster.yaml to standard output, but -o ${session.options.output} would write its result there too`,
      {
        action: 'Give one of the two.',
      },
    );
  if (file !== '-' && !force) await checkAbsent(file);
  const from = word(options.from);
  const made =
    from === undefined ? undefined : await imported(from, options, await flannelIn(word(options.bundle), file));
  const answers = made === undefined && !ofEtcd ? await answersOf(session, options) : undefined;
  const text =
    made?.text ??
    (answers === undefined
      ? etcdClusterFile({ ...(await etcdAnswers(options)), full }, file)
      : await machinesFile(answers));
  const report = made === undefined ? [] : importLines(made, session);
  const { values, notes } = made?.podNetwork ?? podNetworkNotes(text);
  if (file === '-') {
    for (const line of report) session.tell(line);
    if (values !== undefined)
      for (const line of [`Save these lines as ${values.name}:`, ...values.text.trimEnd().split('\n')])
        session.tell(line);
    session.io.stdout.write(text);
    return 0;
  }
  const valuesFile = values && join(dirname(file), values.name);
  if (valuesFile && !force) await checkAbsent(valuesFile, 'init writes the chart’s values there. Rename your file');
  if (values && valuesFile) await writeClusterFile(valuesFile, values.text, force);
  await writeClusterFile(file, text, force);
  const origin = made && { from, format: made.format, notCarriedOver: made.notCarriedOver, notes: made.notes };
  await session.print(document('Init', { file, ...(valuesFile && { valuesFile }), ...origin }), () => [
    ...report,
    valuesFile === undefined ? `${file} was written.` : `${file} and ${valuesFile} were written.`,
    ...machineNotes(answers?.hosts ?? []),
    ...notes,
    ofEtcd
      ? `next: look at it, then keelson plan -f ${pathWord(file)}`
      : `next: look at it, then ${nextCommand(session.options, 'hosts trust')}`,
  ]);
  return 0;

  async function machinesFile(answers: Answers): Promise<string> {
    const flannelImage = await flannelIn(answers.bundle, file);
    return clusterFile({ ...answers, flannelImage, full }, file === '-' ? 'cluster.yaml' : file, (problem) => {
      const told = inFlags(problem, answers);
      return told === null ? null : `${told.flag}: ${told.message}`;
    });
  }
};

async function etcdAnswers(given: Given): Promise<EtcdClusterAnswers> {
  const { DEFAULT_ETCD_VERSION } = await import('../../operations/init.ts');
  const namespace = word(given.namespace);
  return {
    name: word(given.name) ?? 'etcd',
    ...(namespace === undefined ? {} : { namespace }),
    version: word(given.etcdVersion) ?? DEFAULT_ETCD_VERSION,
  };
}

async function answersOf(session: Session, given: Given): Promise<Answers> {
  const { DEFAULT_KUBERNETES_VERSION } = await import('../../operations/init.ts');
  const name = word(given.name);
  const { withNames } = await import('../../operations/init-machines.ts');
  const hosts = await locate(hostsOf(given), word(given.user));
  // Workers alone are not enough for a cluster, so the machines count as given only if one is an etcd machine or a control plane.
  const machines = hosts.some(({ role }) => role === 'etcd' || role === 'control-plane');
  const preset = {
    kubernetesVersion: word(given.kubernetesVersion) ?? DEFAULT_KUBERNETES_VERSION,
    user: word(given.user) ?? 'root',
    source: source(given.source) ?? (given.bundle === undefined ? 'packages' : 'bundle'),
    ...(word(given.bundle) === undefined ? {} : { bundle: word(given.bundle) ?? '' }),
    ...podNetwork(given.podNetwork),
  } as const;
  const complete = name !== undefined && machines;
  // If answers are missing, `askRest` also asks for the bundle's directory. So a missing `--bundle` is no error in that case.
  if (complete || preset.source !== 'bundle') checkBundle(preset.source, word(given.bundle));
  if (!complete) return askRest(session, { name, hosts, machines }, preset, given);
  checkVirtualIp(hosts, word(given.virtualIp));
  return {
    name,
    hosts: withNames(hosts),
    ...topologyOf(given, hosts),
    ...entrance(word(given.virtualIp), word(given.endpoint)),
    ...preset,
  };
}
