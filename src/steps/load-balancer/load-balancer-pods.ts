import { paths } from '../../desired/paths.ts';
import { HAPROXY, KEEPALIVED, PROGRAMS, type Program } from '../../desired/units.ts';
import { CA_FILE, endpointAnswer } from '../../facts/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import { digestOf } from '../../model/canonical-json.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import { makeDirectory } from '../../ports/commands/files/files.ts';
import { probeEndpoint } from '../../ports/commands/load-balancer/load-balancer.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { haproxyPod } from '../../render/haproxy.ts';
import { keepalivedPod } from '../../render/keepalived.ts';
import { isInUse } from '../../state/cluster-complete.ts';
import { desiredNode, liveCluster } from '../../state/cluster-view.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { type FormerParams, formerParams } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { balancerFiles, balancerOf } from './balancer-files.ts';
import { lackingImages, mustHaveImages } from './balancer-images.ts';
import { type Nic, nicOf } from './balancer-nic.ts';
import { foreignBalancerUse, foreignPods, servesOthers } from './balancer-owner.ts';
import { refuseSharedRouterId } from './foreign-routers.ts';
import { holdsAddress, refuseUsedIp } from './virtual-ip.ts';

/** How long to wait until the old pod has stopped. The kubelet stops the old pod before it starts the new one. */
const OLD_POD_MS = 3_000;
const NEW_POD_MS = 90_000;
const PAUSE_MS = 250;

/**
 * Runs haproxy and keepalived as static pods, as kubeadm's documentation describes. Their manifests are written before `kubeadm init` and before each join,
 * both of which start the kubelet. If the kubelet runs already, a changed file creates a new pod, and the step waits until the API can be reached through that
 * pod. The machine cannot validate the configurations first, because both programs exist only in the images. Source: kubeadm's "Options for Software Load
 * Balancing", option 2.
 */
export const loadBalancerPods = defineStep<FormerParams, FormerParams>({
  kind: 'load-balancer-pods',
  risk: 'safe',
  attempts: 2,
  parse: formerParams,
  title: ({ former }, on) =>
    former === 'drop'
      ? `remove the old endpoint from the load balancer on ${on}`
      : `run the load balancer on ${on}, by static pods`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'images' },
    { on, fact: 'balancer' },
    { on, fact: 'balancerUse' },
    'kube',
    // keepalived's password is derived from the cluster's uid, which is stored in the vault.
    'vault',
  ],
  judge: ({ former }, view, on) => {
    const stopped = services(view, on).map(({ program }) => program);
    const finding =
      foreignBalancerUse(view, on) ??
      servesOthers(view, on, stopped) ??
      foreignPods(view, on, [paths.haproxyManifest, paths.keepalivedManifest]) ??
      lackingImages(view, on);
    if (finding !== null) return { is: 'blocked', finding };
    const nic = nicOf(view, on, balancerOf(view));
    if ('code' in nic) return { is: 'blocked', finding: nic };
    const files = factOf(view, on, 'files');
    return verdictFor([
      ...services(view, on).flatMap(({ name, stop, disable }) => [
        ...(stop ? [{ summary: `stop ${name}` }] : []),
        ...(disable ? [{ summary: `disable ${name}` }] : []),
      ]),
      ...PROGRAMS.flatMap((program) => podFiles(view, on, program, nic, former)).flatMap((spec) =>
        fileChanges(files, spec),
      ),
    ]);
  },
  apply: async ({ former }, ctx, view, on) => {
    const nic = nicOf(view, on, balancerOf(view));
    if ('code' in nic) throw new KeelsonError(nic.code, nic.message, { host: on });
    if (isInUse(view) && fileExists(factOf(view, on, 'files'), paths.haproxyManifest)) mustHaveImages(view, on);
    await refuseUsedIp(ctx, view, balancerOf(view).virtualIp);
    await refuseSharedRouterId(ctx, view, on, balancerOf(view));
    for (const { name, stop, disable } of services(view, on)) {
      if (stop) await runOrThrow(ctx, systemctl('stop', [name]));
      if (disable) await runOrThrow(ctx, systemctl('disable', [name]));
    }
    await runOrThrow(ctx, makeDirectory(paths.manifestDirectory, '700'));
    for (const program of PROGRAMS) {
      // The pod's manifest is written last, because the kubelet may start the pod at once.
      for (const file of podFiles(view, on, program, nic, former)) await placeFiles(ctx, view, on, [file]);
    }
    if (liveCluster(view)?.nodes.has(desiredNode(view, on).name) === true) await seeThrough(ctx, view, on);
  },
});

/** Returns the services that would conflict with the pods. haproxy's package starts its service on installation. */
function services(view: View, on: HostId): { program: Program; name: string; stop: boolean; disable: boolean }[] {
  const units = factOf(view, on, 'units');
  const both = [
    { program: 'keepalived', name: KEEPALIVED },
    { program: 'haproxy', name: HAPROXY },
  ] as const;
  return both.flatMap((one) => {
    const unit = units.get(one.name);
    const stop = unit?.active === 'active' || unit?.active === 'activating';
    return unit?.loaded === true && (stop || unit.enabled) ? [{ ...one, stop, disable: unit.enabled }] : [];
  });
}

/** Returns the files of haproxy or keepalived, followed by the manifest of its static pod. */
export function podFiles(view: View, on: HostId, program: Program, nic: Nic, former?: 'drop'): FileSpec[] {
  const { port, runs, hosts } = balancerOf(view);
  if (runs.as !== 'static-pod') throw new Error('the load balancer runs as services');
  const files = balancerFiles(view, on, program, nic, hosts, former);
  const configDigest = digestOf(files.map(({ path, mode, content }) => [path, mode, content]));
  const content =
    program === 'haproxy'
      ? haproxyPod({ image: runs.images.haproxy, port, configPath: paths.haproxyConfig, configDigest })
      : keepalivedPod({
          image: runs.images.keepalived,
          configPath: paths.keepalivedConfig,
          scriptPath: paths.checkScript,
          configDigest,
        });
  const path = program === 'haproxy' ? paths.haproxyManifest : paths.keepalivedManifest;
  return [...files, { path, mode: '600', content }];
}

/**
 * Waits until the API is reachable through this machine again, and the virtual IP has stopped moving. The next machine must not be changed earlier: if
 * keepalived restarted on two machines at once, the virtual IP might be on no machine. The machine with the highest priority takes the virtual IP back as soon
 * as it can.
 */
async function seeThrough(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { port, hosts, virtualIp } = balancerOf(view);
  const { address } = desiredNode(view, on);
  await ctx.clock.sleep(OLD_POD_MS, ctx.signal);
  const leads = async (host: string): Promise<boolean> => {
    const answer = await ifAnswered(runRead(ctx.host, probeEndpoint(host, port, CA_FILE), ctx.signal));
    return answer !== null && endpointAnswer(answer.stdout).is === 'answers';
  };
  const atRest = (): Promise<boolean> =>
    hosts[0]?.host === on ? holdsAddress(ctx, virtualIp).then((holds) => holds === true) : leads(virtualIp);
  const late = await waitUntil(ctx, { withinMs: NEW_POD_MS, everyMs: PAUSE_MS, mayStop: false }, async () =>
    (await leads(address)) && (await atRest()) ? null : 'they do not forward to an API server',
  );
  if (late !== null)
    throw new KeelsonError(
      'endpoint.no-api-server',
      `the new load balancer pods on ${on} do not forward requests to an API server`,
      {
        host: on,
        action:
          'Check the settings in spec.controlPlane.loadBalancer, and that the machine can get the images. Then run the same command again.',
      },
    );
}
