import { whyUnpullable } from '../../checks/preflight/registries.ts';
import { fullName } from '../../desired/images.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import type { Ports } from '../../engine/types.ts';
import { registriesProbe } from '../../facts/preflight/registries.ts';
import { askFact } from '../../facts/probe.ts';
import type { View } from '../../facts/types.ts';
import { mustList } from '../../facts/upgrade/node-pods.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { joinWords, sanitizedLine } from '../../model/text.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import { listDirectories } from '../../ports/commands/files/files.ts';
import { otherContainers } from '../../ports/commands/reset/reset.ts';
import type { ReadHost } from '../../ports/host.ts';
import { desiredNode, liveCluster } from '../../state/cluster-view.ts';
import { factIfKnown } from '../../state/fact.ts';
import { imagesOf } from '../../state/software/bundle-images.ts';
import { hasOwnMirrors, proxyOfTrial, sandboxImage, systemImages, urlsOf } from '../../state/software/image-pulls.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

type Asked = Pick<Ports, 'machines' | 'kube'>;

/** Finds what a rebuild would permanently delete from containerd: the data of others, and images that the node cannot get again. */
export async function findBeforeRebuild(made: MadePlan, ports: Asked, signal: AbortSignal): Promise<Finding[]> {
  const found: Finding[] = [];
  for (const { on } of stepsNeeding('rebuild', made)) {
    const host = ports.machines.get(on)?.read;
    if (host === undefined) continue;
    found.push(...(await othersData(made.view, host, signal)));
    found.push(...(await lostImages(made.view, host, await imagesInUse(made.view, on, ports, signal), signal)));
  }
  return found;
}

async function othersData({ desired }: View, host: ReadHost, signal: AbortSignal): Promise<Finding[]> {
  const { containerdState, containerdSeen } = paths;
  const command = otherContainers(socketPath(desired.criSocket), 'all', containerdState, containerdSeen);
  const listed = await ifAnswered(runRead(host, command, signal));
  // A containerd that does not answer still has a directory for each namespace that has run a container.
  const tasks = `${containerdState}/io.containerd.runtime.v2.task`;
  const [text, namespace] =
    listed?.exitCode === 0
      ? [listed.stdout, /^([^/\n]+)\//gm]
      : [(await runRead(host, listDirectories([tasks]), signal)).stdout, /\.task\/([^/\n]+)$/gm];
  const others = new Set([...text.matchAll(namespace)].map(([, name = '']) => sanitizedLine(name)));
  others.delete('k8s.io');
  if (others.size === 0) return [];
  const message = `containerd on ${host.id} also holds the data of other programs, in the namespace ${joinWords([...others])}, and a rebuild would delete it`;
  return [finding('rebuild.foreign-data', 'error', message, { host: host.id })];
}

interface Use {
  image: string;
  isNeverPulled?: boolean;
  /** Whether the node cannot join without the image. */
  isForJoin?: boolean;
}

/** Returns the images of the node's pods. Only those of the cluster's own pods are known while no API server answers. */
async function imagesInUse(view: View, on: HostId, { kube }: Asked, signal: AbortSignal): Promise<readonly Use[]> {
  const { desired } = view;
  const own =
    desired.software.source === 'bundle'
      ? []
      : [sandboxImage(view, on), ...systemImages(desired, on)].map((image) => ({ image, isForJoin: true }));
  const through = liveCluster(view)?.through;
  if (through === undefined) return own;
  const chosen = { fields: `spec.nodeName=${desiredNode(view, on).name}` };
  return [
    ...own,
    ...(await mustList(kube, { on: through, signal }, { apiVersion: 'v1', kind: 'Pod' }, chosen, usesOf)),
  ];
}

function usesOf({ spec, status }: KubeObject): readonly Use[] {
  if (['Succeeded', 'Failed'].includes(Object(status).phase)) return [];
  const { initContainers = [], containers = [] } = Object(spec);
  return [...initContainers, ...containers].map(({ image, imagePullPolicy }) => ({
    image: fullName(String(image)),
    isNeverPulled: imagePullPolicy === 'Never',
  }));
}

async function lostImages(view: View, host: ReadHost, uses: readonly Use[], signal: AbortSignal): Promise<Finding[]> {
  const { desired } = view;
  const { software } = desired;
  const bundled = software.source === 'bundle' ? imagesOf(view, host.id, software.bundle).map(({ name }) => name) : [];
  // The rebuild cannot take away an image that the node lacks anyway.
  const present = factIfKnown(view.facts, host.id, 'images') ?? null;
  const isLost = ({ image, isForJoin }: Use): boolean => isForJoin === true || (present?.includes(image) ?? true);
  const needed = uses.filter((use) => !bundled.includes(use.image) && isLost(use));
  const urls = [
    ...new Set(needed.flatMap(({ image, isNeverPulled }) => (isNeverPulled ? [] : urlsOf(desired, image)))),
  ];
  const proxy = proxyOfTrial(desired.config);
  const asks = urls.length > 0 && proxy !== null && !hasOwnMirrors(view, host.id);
  const failures = asks
    ? await askFact(host, registriesProbe({ urls, proxy, isListed: true }), desired, signal)
    : new Map();
  const lost = needed.flatMap(({ image, isNeverPulled }) => {
    const failure = whyUnpullable(urlsOf(desired, image), failures);
    const why = isNeverPulled ? 'a pod has imagePullPolicy: Never' : failure?.isCertain ? failure.why : null;
    return why === null ? [] : [{ image: sanitizedLine(image), why }];
  });
  return [...Map.groupBy(lost, ({ why }) => why)].map(([why, all]) => {
    const images = joinWords([...new Set(all.map(({ image }) => image))], 5);
    const message = `a rebuild deletes the images on ${host.id}, which could not get ${images} again: ${why}`;
    return finding('rebuild.images', 'error', message, { host: host.id });
  });
}
