import type { LiveUse, NodeUse, Room } from '../../facts/live-use.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { NO_API, ofLive } from './live.ts';
import type { DemandCheck, ProductionInput, Verdict } from './types.ts';

const part = 'workers';

const MOST_PODS = 150_000;
const MOST_NODES = 5_000;

export const workerDemands: readonly DemandCheck[] = [
  {
    id: 'workers.enough',
    part,
    demand: 'enough workers when one fails',
    fault: 'too few workers when one fails',
    judge: ofLive(enough),
  },
  {
    id: 'workers.size',
    part,
    demand: 'a cluster within Kubernetes’ limits',
    fault: 'a cluster beyond Kubernetes’ limits',
    judge: ofLive(({ nodes }) => {
      const pods = nodes.reduce((all, node) => all + node.pods, 0);
      const found = `${nodes.length} nodes of at most ${MOST_NODES}, ${pods} pods of at most ${MOST_PODS}`;
      if (nodes.length <= MOST_NODES && pods <= MOST_PODS) return { is: 'met', found };
      return { is: 'missing', found, next: 'make a second cluster' };
    }),
  },
  {
    id: 'workers.validated',
    part,
    demand: 'machines checked before they join',
    judge: () => ({ is: 'met', found: 'keelson apply refuses a machine in which keelson check finds an error' }),
  },
  {
    id: 'workers.scaling',
    part,
    demand: 'workers that scale with the load',
    judge: () => ({
      is: 'yours',
      found: 'keelson does not create machines',
      next: 'keep a spare machine; add or remove it in hosts, and run keelson apply',
    }),
  },
  {
    id: 'workers.health',
    part,
    demand: 'monitoring of node health',
    fault: 'nodes are unhealthy, or not monitored',
    judge: health,
  },
  {
    id: 'workers.hardware',
    part,
    demand: 'hardware that the workloads need',
    judge: () => ({
      is: 'yours',
      found: 'keelson cannot know which pods need fast disks or GPUs',
      next: 'mark such machines with labels and taints in hosts',
    }),
  },
];

/** Returns a function that computes the pods' requests as a percentage of the allocatable resources left after one worker is lost. */
function loadOf(workers: readonly NodeUse[]): (lost: NodeUse) => Room {
  const total = (of: 'asked' | 'room', name: keyof Room): number =>
    workers.reduce((all, node) => all + node[of][name], 0);
  const percent = (name: keyof Room) => {
    const [asked, room] = [total('asked', name), total('room', name)];
    return (lost: NodeUse): number =>
      asked === 0 ? 0 : Math.round((100 * asked) / Math.max(1, room - lost.room[name]));
  };
  const [cpu, memory] = [percent('cpu'), percent('memory')];
  return (lost) => ({ cpu: cpu(lost), memory: memory(lost) });
}

/** Checks the capacity after the worst-case loss of one worker. The node with the most memory need not be the one with the most CPUs. */
function enough({ nodes }: LiveUse): Verdict {
  const workers = nodes.filter(({ takesPods }) => takesPods);
  const without = loadOf(workers);
  const [worst] = workers
    .map((node) => ({ name: node.name, ...without(node) }))
    .toSorted((a, b) => Math.max(b.cpu, b.memory) - Math.max(a.cpu, a.memory));
  const isWaiting = nodes.some(({ troubles }) => troubles.includes('NotReady'));
  if (worst === undefined || workers.length < 2)
    return {
      is: 'missing',
      found: `${workers.length === 0 ? 'no node takes' : 'one node takes'} ordinary pods${isWaiting ? ' now' : ''}`,
      next: isWaiting ? 'first make all nodes Ready' : 'hosts: add machines with roles: [worker]',
    };
  const { name, cpu, memory } = worst;
  const found = `without ${name}, pods request ${memory} % of the remaining memory, and ${cpu} % of the remaining CPUs`;
  if (Math.max(cpu, memory) <= 100) return { is: 'met', found };
  return { is: 'missing', found, next: 'hosts: add a machine with roles: [worker]' };
}

function detector({ config, use, view }: ProductionInput): Verdict {
  const name = 'node-problem-detector';
  const pods = liveCluster(view)?.workloads.find((workload) => workload.name === name);
  if (pods === undefined && config.spec.addons?.includes(name) !== true)
    return {
      is: 'yours',
      found: 'keelson status shows full disks, and every node condition that reports trouble',
      next: `addons: [${name}], which sets conditions for faults of the kernel`,
    };
  if (use === null) return NO_API;
  if (pods === undefined) return { is: 'missing', found: `keelson has not installed ${name}`, next: 'keelson apply' };
  const found = `${name} runs on ${pods.ready} of ${pods.wanted} nodes`;
  return pods.ready < pods.wanted ? { is: 'missing', found, next: 'keelson status says why' } : { is: 'met', found };
}

function health(input: ProductionInput): Verdict {
  const sick = (input.use?.nodes ?? []).filter(({ troubles }) => troubles.length > 0);
  if (sick.length === 0) return detector(input);
  const found = joinWords(sick.map(({ name, troubles }) => `${name} (${troubles.map(sanitizedLine).join(', ')})`));
  return { is: 'missing', found: `trouble on ${found}`, next: 'keelson status names the next step' };
}
