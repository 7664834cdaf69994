import { asKeelsonError } from '../../model/errors.ts';
import type { ClusterAnswers } from '../../operations/init.ts';
import type { NamedMachine, TypedMachine } from '../../operations/init-machines.ts';
import type { Session } from '../session.ts';
import { escapeControls } from '../views/human/text.ts';
import {
  checkVirtualIp,
  entrance,
  type Given,
  POD_NETWORKS,
  podNetwork,
  SOURCES,
  source,
  topologyOf,
  word,
} from './given.ts';
import { HOST_FLAGS, type Host, inFlags, ROLES } from './in-flags.ts';
import { hasIpAddress, locate, parseMachines } from './machines.ts';

export interface Answers extends ClusterAnswers {
  hosts: readonly NamedMachine[];
}

type Preset = Omit<ClusterAnswers, 'name' | 'hosts' | 'topology' | 'virtualIp' | 'endpoint'>;

interface Known {
  name: string | undefined;
  hosts: readonly TypedMachine[];
  /** Whether the flags already list the machines. */
  machines: boolean;
}

/** Asks at the terminal for all values that were not given as flags. Each answer is validated at once, with the same rules as cluster.yaml. */
export async function askRest(session: Session, known: Known, preset: Preset, given: Given): Promise<Answers> {
  const missing = [
    known.name === undefined ? '--name NAME' : '',
    known.machines
      ? ''
      : '--control-plane ADDRESS for each control plane, or --host ADDRESS for each machine of an etcd',
  ];
  const prompter = session.ask(missing.filter((flag) => flag !== '').join(' and '));
  const { answerProblems, endpointFor } = await import('../../operations/init.ts');
  const { withNames } = await import('../../operations/init-machines.ts');
  let machines = known.hosts;
  let answers: Answers = {
    name: known.name ?? 'lab',
    hosts: withNames(machines),
    ...topologyOf(given, known.hosts),
    ...entrance(word(given.virtualIp), word(given.endpoint)),
    ...preset,
  };

  /** Validates the answers in `next`. Returns the message of the problem that concerns `flag`, or undefined if there is none. */
  function wrong(flag: string, next: ClusterAnswers): string | undefined {
    const told = answerProblems(next).flatMap((problem) => inFlags(problem, next) ?? []);
    return told.find((problem) => problem.flag.split(',')[0] === flag)?.message;
  }

  async function ask(flag: string, question: string, initial: string, put: (answer: string) => Partial<Answers>) {
    const answer = await prompter.text(question, initial, (text) => {
      try {
        return wrong(flag, { ...answers, ...put(text) });
      } catch (error) {
        return error instanceof Error ? error.message : String(error);
      }
    });
    answers = { ...answers, ...put(answer) };
  }

  /** Returns the answers with further machines. All get their names anew, so that a later machine can have a name that keelson had chosen. */
  function withMachines(more: readonly TypedMachine[]): Answers {
    const hosts = withNames(ROLES.flatMap((role) => [...machines, ...more].filter((one) => one.role === role)));
    return { ...answers, hosts, ...topologyOf(given, hosts) };
  }

  /** Asks for the machines of a role. A prompt cannot wait for ssh or DNS, so names are checked after the answer, and the question is then repeated. */
  async function askMachines(role: Host['role'], question: string, initial = ''): Promise<void> {
    const problemOf = (more: readonly TypedMachine[]) => wrong(HOST_FLAGS[role], withMachines(more));
    const answer = await prompter.text(question, initial, (text) => {
      try {
        const typed = parseMachines(text, role);
        return typed.every(hasIpAddress) ? problemOf(typed) : undefined;
      } catch (error) {
        return asKeelsonError(error).message;
      }
    });
    const found = await locate(parseMachines(answer, role), word(given.user)).catch(asKeelsonError);
    const problem = Array.isArray(found) ? problemOf(found) : `${found.message}. ${found.details.action}`;
    if (Array.isArray(found) && problem === undefined) {
      answers = withMachines(found);
      machines = [...machines, ...found];
      return;
    }
    session.tell(escapeControls(problem ?? ''));
    await askMachines(role, question, answer);
  }

  const has = (role: Host['role']): boolean => answers.hosts.some((host) => host.role === role);

  if (known.name === undefined) await ask('--name', 'Name of the cluster', 'lab', (name) => ({ name }));
  if (given.kubernetesVersion === undefined)
    await ask('--kubernetes-version', 'Version of Kubernetes', preset.kubernetesVersion, (kubernetesVersion) => ({
      kubernetesVersion,
    }));
  if (!known.machines) {
    const form = 'addresses or ssh aliases, separated by spaces (NAME=ADDRESS sets a name)';
    await askMachines('control-plane', `Control planes: one or three ${form}; nothing for an etcd alone`);
    if (!has('control-plane')) await askMachines('etcd', `Machines for etcd: three or five ${form}`);
    else if (!has('worker')) await askMachines('worker', 'Workers: in the same way, or nothing');
  }

  // The next two questions determine the API endpoint: a virtual IP, an existing load balancer, or else one on each node. keelson asks now, because adding an endpoint to a running
  // cluster would change all kubeconfigs.
  const controlPlanes = answers.hosts.filter(({ role }) => role === 'control-plane').length;
  if (controlPlanes > 0 && given.virtualIp === undefined)
    await ask(
      '--virtual-ip',
      `Virtual IP: an unused address of their subnet, or nothing for ${controlPlanes === 1 ? 'none' : 'a haproxy on each node'}`,
      '',
      (virtualIp) => {
        if (virtualIp === '') checkVirtualIp(answers.hosts, undefined);
        return entrance(virtualIp, answers.endpoint);
      },
    );
  if (controlPlanes > 0 && given.endpoint === undefined) {
    const { virtualIp } = answers;
    const question =
      virtualIp !== undefined
        ? 'Endpoint of the API: the virtual IP, or a DNS name that resolves to it'
        : controlPlanes === 1
          ? 'Name and port of the API server, or nothing for the control plane’s address'
          : 'Name and port of your own load balancer, or nothing for a haproxy on each node';
    const initial = virtualIp === undefined ? '' : (endpointFor(answers) ?? '');
    await ask('--endpoint', question, initial, (endpoint) => entrance(virtualIp, endpoint));
  }

  if (controlPlanes > 0 && given.podNetwork === undefined)
    await ask('--pod-network', 'Pod network: flannel, or cilium or calico, which need helm', 'flannel', (answer) => {
      const chosen = podNetwork(answer);
      if (chosen.podNetwork === undefined) throw new Error(`Write one of ${POD_NETWORKS.join(', ')}`);
      return chosen;
    });
  if (given.user === undefined && answers.hosts.some(({ user }) => user === undefined))
    await ask('--user', 'SSH login name on the machines', preset.user, (user) => ({ user }));
  if (given.source === undefined) {
    const among = SOURCES.join(', ');
    await ask('--source', `Where the software comes from: ${among}`, preset.source, (answer) => {
      const chosen = source(answer);
      if (chosen === undefined) throw new Error(`Write one of ${among}`);
      return { source: chosen };
    });
  }
  if (answers.source === 'bundle' && given.bundle === undefined)
    await ask('--bundle', 'Directory of the bundle', './bundle', (bundle) => ({ bundle }));
  return answers;
}
