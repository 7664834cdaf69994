import type { ClusterAnswers } from '../../operations/init.ts';
import type { Session } from '../session.ts';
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
import { HOST_FLAGS, type Host, inFlags, parseHosts, ROLES } from './in-flags.ts';

type Preset = Omit<ClusterAnswers, 'name' | 'hosts' | 'topology' | 'virtualIp' | 'endpoint'>;

interface Known {
  name: string | undefined;
  hosts: readonly Host[];
  /** Whether the flags already list the machines. */
  machines: boolean;
}

/** Asks at the terminal for all values that were not given as flags. Each answer is validated at once, with the same rules as cluster.yaml. */
export async function askRest(session: Session, known: Known, preset: Preset, given: Given): Promise<ClusterAnswers> {
  const missing = [
    known.name === undefined ? '--name NAME' : '',
    known.machines ? '' : '--host NAME=ADDRESS (once for each machine of etcd) or --control-plane NAME=ADDRESS',
  ];
  const prompter = session.ask(missing.filter((flag) => flag !== '').join(' and '));
  const { answerProblems, endpointFor } = await import('../../operations/init.ts');
  let answers: ClusterAnswers = {
    name: known.name ?? 'lab',
    hosts: known.hosts,
    ...topologyOf(given, known.hosts),
    ...entrance(word(given.virtualIp), word(given.endpoint)),
    ...preset,
  };

  /** Validates the answers in `next`. Returns the message of the problem that concerns `flag`, or undefined if there is none. */
  function wrong(flag: string, next: ClusterAnswers): string | undefined {
    const told = answerProblems(next).flatMap((problem) => inFlags(problem, next) ?? []);
    return told.find((problem) => problem.flag.split(',')[0] === flag)?.message;
  }

  async function ask(
    flag: string,
    question: string,
    initial: string,
    put: (answer: string) => Partial<ClusterAnswers>,
  ) {
    const answer = await prompter.text(question, initial, (text) => {
      try {
        return wrong(flag, { ...answers, ...put(text) });
      } catch (error) {
        return error instanceof Error ? error.message : String(error);
      }
    });
    answers = { ...answers, ...put(answer) };
  }

  const askMachines = async (role: Host['role'], question: string, initial: string): Promise<void> =>
    ask(HOST_FLAGS[role], question, initial, (answer) => {
      const all = [...answers.hosts, ...parseHosts(answer, role)];
      const hosts = ROLES.flatMap((one) => all.filter((host) => host.role === one));
      return { hosts, ...topologyOf(given, hosts) };
    });
  const has = (role: Host['role']): boolean => answers.hosts.some((host) => host.role === role);

  if (known.name === undefined) await ask('--name', 'Name of the cluster', 'lab', (name) => ({ name }));
  if (given.kubernetesVersion === undefined)
    await ask('--kubernetes-version', 'Version of Kubernetes', preset.kubernetesVersion, (kubernetesVersion) => ({
      kubernetesVersion,
    }));
  if (!known.machines) {
    await askMachines(
      'control-plane',
      'Control planes: NAME=ADDRESS, one or three, separated by spaces, or nothing for an etcd alone',
      '',
    );
    if (!has('control-plane'))
      await askMachines('etcd', 'Machines for etcd: NAME=ADDRESS, three or five, separated by spaces', 'etcd-0=');
    else if (!has('worker')) await askMachines('worker', 'Workers: NAME=ADDRESS, separated by spaces, or nothing', '');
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
    await ask(
      '--pod-network',
      'Pod network: cilium or calico, which need helm, or flannel, which ignores NetworkPolicies',
      'flannel',
      (answer) => {
        const chosen = podNetwork(answer);
        if (chosen.podNetwork === undefined) throw new Error(`Write one of ${POD_NETWORKS.join(', ')}`);
        return chosen;
      },
    );
  if (given.user === undefined)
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
