import { describe, expect, it } from 'vitest';
import { PROXY_DAEMON_SET, PROXY_MAP } from '../../../src/facts/kube.ts';
import { DNS } from '../../../src/facts/kube-dns.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { cordoned } from '../sim/reboot.ts';
import { applyFile, clusterFile, NEW, OLD, planFile, storeOf } from '../sim/tuned.ts';
import { otherVersions, present } from '../sim/versions.ts';

const namespace = 'kube-system';
const SERVICE = { apiVersion: 'v1', kind: 'Service', namespace, name: 'kube-dns' };
const KUBEADM_CONFIG = { apiVersion: 'v1', kind: 'ConfigMap', namespace, name: 'kubeadm-config' };

const running = () => runningCluster(clusterFile(OLD).shape, 1);
const textOf = (object: KubeObject | undefined): string => JSON.stringify(object ?? {});
const kubeletOfWorker = (sim: SimCluster) => otherVersions(sim).find((line) => line.startsWith('the Node worker-0'));

describe('kube-proxy', () => {
  it('does not come back after the cluster has moved to a pod network that replaces it', async () => {
    const sim = await runningCluster(clusterFile(OLD, { changed: ['the pod network'] }).shape, 1);
    storeOf(sim).put({ apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'cilium', namespace } }, 'helm');
    for (const ref of [PROXY_MAP, PROXY_DAEMON_SET]) storeOf(sim).remove(ref);
    await sim.clock.advance(30_000);
    expect(await applyFile(sim, clusterFile(NEW, { changed: ['no kube-proxy'] }))).toBe('done');
    expect([PROXY_MAP, PROXY_DAEMON_SET].flatMap((ref) => storeOf(sim).find(ref) ?? [])).toEqual([]);
    expect(textOf(storeOf(sim).find(KUBEADM_CONFIG))).toContain('proxy:\\n  disabled: true');
  });

  it('gets the new image, and keeps all that was set by hand', async () => {
    const sim = await running();
    const podWith = (version: string) => ({
      nodeSelector: { 'non-calico': 'true' },
      containers: [
        { name: 'exporter', image: 'example.com/exporter:1' },
        { name: 'kube-proxy', image: `registry.k8s.io/kube-proxy:${version}`, resources: { requests: { cpu: '1' } } },
      ],
    });
    storeOf(sim).mergePatch(PROXY_DAEMON_SET, { spec: { minReadySeconds: 20, template: { spec: podWith(OLD) } } });
    const map = storeOf(sim).find(PROXY_MAP);
    expect((await planFile(sim, clusterFile(NEW))).lines.join('\n')).toContain(
      `DaemonSet kube-system/kube-proxy: image registry.k8s.io/kube-proxy:${OLD} -> registry.k8s.io/kube-proxy:${NEW}`,
    );
    expect(await applyFile(sim, clusterFile(NEW))).toBe('done');
    expect(storeOf(sim).find(PROXY_DAEMON_SET)?.spec).toEqual({
      minReadySeconds: 20,
      template: { spec: podWith(NEW) },
    });
    expect(storeOf(sim).find(PROXY_MAP)).toEqual(map);
  });

  /** Plays the DaemonSet's controller. The status is `rolling` as soon as the DaemonSet has the new image. */
  const controller = (sim: SimCluster, before: object, rolling: object) => () => {
    const status = textOf(present(sim)?.find(PROXY_DAEMON_SET)).includes(NEW) ? rolling : before;
    present(sim)?.mergePatch(PROXY_DAEMON_SET, { status: { desiredNumberScheduled: 2, ...status } });
  };

  it('stops the upgrade before any worker is drained if its first new pod does not stay up', async () => {
    const sim = await running();
    const ready = { updatedNumberScheduled: 2, numberAvailable: 2 };
    const crashing = controller(sim, ready, { updatedNumberScheduled: 1, numberAvailable: 1 });
    expect(await applyFile(sim, clusterFile(NEW), crashing)).toMatch(
      /^kube\.component-down: the new kube-proxy .* 1 of 2/,
    );
    expect(kubeletOfWorker(sim)).toContain(OLD);
    expect(storeOf(sim).find(PROXY_DAEMON_SET)?.spec).toMatchObject({ minReadySeconds: 5 });
    expect(await applyFile(sim, clusterFile(NEW), crashing)).toMatch(/^kube\.component-down: the new kube-proxy/);
    expect(await applyFile(sim, clusterFile(NEW), controller(sim, ready, ready))).toBe('done');
  });

  it('is rolled back before any worker is drained if its new pods stay up and break the Services', async () => {
    const sim = await running();
    const proxy = () => textOf(present(sim)?.find(PROXY_DAEMON_SET));
    let outages = 0;
    const breaking = () => {
      if (proxy().includes(NEW) && !sim.kube.areServicesBroken) outages += 1;
      sim.kube.areServicesBroken = proxy().includes(NEW);
    };
    for (const run of [1, 2]) {
      expect(await applyFile(sim, clusterFile(NEW), breaking)).toMatch(
        /^upgrade\.services: Services fail on cp-0 .* accepts no connection.* rolled back .* work again/,
      );
      expect([imageOf(sim), outages]).toEqual([`registry.k8s.io/kube-proxy:${OLD}`, run]);
      expect(kubeletOfWorker(sim)).toContain(OLD);
    }
    expect(await applyFile(sim, clusterFile(NEW))).toBe('done');
    expect(proxy()).toContain(`kube-proxy:${NEW}`);
    expect(proxy()).not.toContain('keelson.dev/before-upgrade');
  });

  const imageOf = (sim: SimCluster) =>
    /"image":"([^"]*)/.exec(JSON.stringify(present(sim)?.find(PROXY_DAEMON_SET)?.spec ?? {}))?.[1] ?? '';
  /** Breaks the Services as soon as the DaemonSet has the new image. A rollback does not repair them. */
  const breakingForGood = (sim: SimCluster) => () => {
    sim.kube.areServicesBroken ||= imageOf(sim).includes(NEW);
  };

  it('does not roll out again while its rollback has not repaired the Services', async () => {
    const sim = await running();
    const end = await applyFile(sim, clusterFile(NEW), breakingForGood(sim));
    expect([imageOf(sim), kubeletOfWorker(sim)]).toEqual([expect.stringContaining(OLD), expect.stringContaining(OLD)]);
    expect(end).toMatch(/^upgrade\.services: .* still fail/);
    const images = new Set<string>();
    expect(await applyFile(sim, clusterFile(NEW), () => images.add(imageOf(sim)))).toMatch(
      /^upgrade\.services: .* annotate daemonset kube-proxy keelson\.dev\/before-upgrade-/,
    );
    expect([...images].join()).not.toContain(NEW);
    storeOf(sim).mergePatch(PROXY_DAEMON_SET, { metadata: { annotations: { 'keelson.dev/before-upgrade': null } } });
    await applyFile(sim, clusterFile(NEW));
    expect(kubeletOfWorker(sim)).toBeUndefined();
  });

  it('is rolled back to its own image by the run that resumes an interrupted rollout', async () => {
    const sim = await running();
    const containers = [{ name: 'kube-proxy', image: `mirror.example.com/kube-proxy:${OLD}` }];
    storeOf(sim).mergePatch(PROXY_DAEMON_SET, { spec: { template: { spec: { containers } } } });
    expect(await applyUntil(sim, clusterFile(NEW).shape, () => imageOf(sim).includes(NEW))).toBe(true);
    const breaking = () => {
      sim.kube.areServicesBroken = imageOf(sim).includes(NEW);
    };
    expect(await applyFile(sim, clusterFile(NEW), breaking)).toMatch(/^upgrade\.services: .* work again/);
    expect([imageOf(sim), kubeletOfWorker(sim)]).toEqual([containers[0]?.image, expect.stringContaining(OLD)]);
  });

  /** Gives the control plane a kube-proxy pod with the old image when the rollout begins. Returns the function that plays this, and the pod's reference. */
  const oldPod = (sim: SimCluster) => {
    const ref = { apiVersion: 'v1', kind: 'Pod', namespace, name: 'kube-proxy-x' };
    const metadata = { name: ref.name, namespace, labels: { 'k8s-app': 'kube-proxy' } };
    const spec = { nodeName: 'cp-0', containers: [{ name: 'kube-proxy', image: imageOf(sim) }] };
    let isThere = false;
    const create = () => {
      if (isThere || !imageOf(sim).includes(NEW)) return;
      isThere = true;
      storeOf(sim).put({ apiVersion: 'v1', kind: 'Pod', metadata, spec }, 'kube-controller-manager');
    };
    return { create, ref };
  };

  it('is replaced first on the node that tests the Services', async () => {
    const sim = await running();
    const { create, ref } = oldPod(sim);
    const onCall = () => {
      create();
      const pod = present(sim)?.find(ref);
      const runsOld = pod !== undefined && pod.metadata.deletionTimestamp === undefined;
      sim.kube.areServicesBroken = imageOf(sim).includes(NEW) && !runsOld;
    };
    expect(await applyFile(sim, clusterFile(NEW), onCall)).toMatch(/^upgrade\.services: .* rolled back .* work again/);
  });

  it('is not rolled back for Services that fail on a node which still runs the old pod', async () => {
    const sim = await running();
    storeOf(sim).mergePatch(PROXY_DAEMON_SET, { spec: { updateStrategy: { type: 'OnDelete' } } });
    const { create } = oldPod(sim);
    const onCall = () => {
      create();
      breakingForGood(sim)();
    };
    expect(await applyFile(sim, clusterFile(NEW), onCall)).toMatch(/^upgrade\.services: .* is not rolled back/);
    expect([imageOf(sim), kubeletOfWorker(sim)]).toEqual([expect.stringContaining(NEW), expect.stringContaining(OLD)]);
  });

  it('does not take a test that cannot run for Services that work again', async () => {
    const sim = await running();
    let since = 0;
    const onCall = () => {
      breakingForGood(sim)();
      if (sim.kube.areServicesBroken) since ||= sim.clock.monotonicMs();
      if (since > 0 && sim.clock.monotonicMs() > since + 30_000)
        sim.machines.get(hostId('cp-0'))?.fail('service-reach', 'no-fork');
    };
    expect(await applyFile(sim, clusterFile(NEW), onCall)).toMatch(/^upgrade\.services: .* still fail/);
  });

  it('is not blamed for Services that the control plane did not reach before', async () => {
    const sim = await running();
    sim.kube.areServicesBroken = true;
    await applyFile(sim, clusterFile(NEW));
    expect(textOf(storeOf(sim).find(PROXY_DAEMON_SET))).toContain(`kube-proxy:${NEW}`);
    expect(kubeletOfWorker(sim)).toBeUndefined();
  });

  it('has rolled out on all nodes before a worker is drained', async () => {
    const sim = await running();
    let [since, isEarly] = [0, false];
    const onCall = (): void => {
      if (textOf(present(sim)?.find(PROXY_DAEMON_SET)).includes(NEW)) since ||= sim.clock.monotonicMs();
      const isDone = since > 0 && sim.clock.monotonicMs() > since + 60_000;
      const rolling = { updatedNumberScheduled: 2, numberAvailable: isDone ? 2 : 1 };
      controller(sim, { updatedNumberScheduled: 2, numberAvailable: 2 }, rolling)();
      isEarly ||= !isDone && cordoned(sim).includes('worker-0');
    };
    expect([await applyFile(sim, clusterFile(NEW), onCall), isEarly]).toEqual(['done', false]);
  });

  it('does not stop the upgrade when its rollout waits for a node that is down', async () => {
    const text = 'stacked-1+2';
    const sim = await runningCluster(clusterFile(OLD, { text }).shape, 1);
    sim.powerOff(hostId('worker-1'));
    await sim.clock.advance(120_000);
    const waiting = { desiredNumberScheduled: 3, updatedNumberScheduled: 0, numberAvailable: 2 };
    await applyFile(sim, clusterFile(NEW, { text }), controller(sim, waiting, waiting));
    expect(kubeletOfWorker(sim)).toBeUndefined();
  });
});

describe('kubeadm’s preflight', () => {
  const ownDns = (sim: SimCluster) => {
    const containers = [{ name: 'coredns', image: 'registry.k8s.io/coredns/coredns:v1.14.3' }];
    storeOf(sim).mergePatch(DNS, { spec: { template: { spec: { containers } } } });
  };
  const create = (object: KubeObject) => (sim: SimCluster) => void storeOf(sim).put(object, 'kubectl');
  const Corefile = '.:53 {\n  template ANY AAAA {\n    rcode NOERROR\n  }\n}\n';
  const ignoring = (check: string) => ({ kubeadm: { ignorePreflightErrors: [check] } });

  it.each([
    {
      what: 'a CoreDNS that is newer than kubeadm’s',
      make: ownDns,
      error:
        /'1\.14\.3' not supported \[If you manage CoreDNS yourself, set spec\.upgrade\.skipCoreDNS: true\.(?!.*ignorePreflightErrors)/,
      spec: { upgrade: { skipCoreDNS: true } },
    },
    {
      what: 'a plugin that kubeadm does not know',
      make: create({
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { namespace, name: 'coredns' },
        data: { Corefile },
      }),
      error: /Plugin "template".* add CoreDNSUnsupportedPlugins to spec\.kubeadm\.ignorePreflightErrors/,
      spec: ignoring('CoreDNSUnsupportedPlugins'),
    },
    {
      what: 'a policy against its test Job',
      make: create({
        apiVersion: 'admissionregistration.k8s.io/v1',
        kind: 'ValidatingAdmissionPolicy',
        metadata: { name: 'team' },
        spec: { matchConstraints: { resourceRules: [{ resources: ['jobs'] }] } },
      }),
      error: /'team' denied.* add CreateJob to spec\.kubeadm\.ignorePreflightErrors/,
      spec: ignoring('CreateJob'),
    },
  ])('finds $what before anything stops, and its advice works', async ({ make, error, spec }) => {
    const sim = await running();
    make(sim);
    const end = await applyFile(sim, clusterFile(NEW));
    expect(end).toMatch(/^upgrade\.kubeadm: kubeadm v1\.36\.3 on cp-0 refuses the upgrade/);
    expect(end).toMatch(error);
    expect(sim.kube.versionOn(hostId('cp-0'))).toBe(OLD);
    expect(
      storeOf(sim)
        .all('Node')
        .filter((node) => textOf(node).includes('"unschedulable":true')),
    ).toEqual([]);
    expect(await applyFile(sim, clusterFile(NEW, { spec }))).toBe('done');
    expect(otherVersions(sim)).toEqual([]);
  });

  it.each([
    [1, /^done$/],
    [2, /^upgrade\.kubeadm: .* CreateJob: .* did not complete/],
  ])('is repeated once if its test Job is late: %i times', async (late, end) => {
    const sim = await running();
    sim.kube.lateJobs = late;
    expect(await applyFile(sim, clusterFile(NEW))).toMatch(end);
  });

  it('is followed by no change of CoreDNS if its user manages it', async () => {
    const sim = await running();
    ownDns(sim);
    const next = clusterFile(NEW, { spec: { upgrade: { skipCoreDNS: true } } });
    const before = storeOf(sim).find(DNS)?.spec;
    expect((await planFile(sim, next)).lines.filter((line) => /coredns|kube-dns/.test(line))).toEqual([]);
    expect(await applyFile(sim, next)).toBe('done');
    expect(storeOf(sim).find(DNS)?.spec).toEqual(before);
  });
});

describe('CoreDNS', () => {
  it('keeps the settings of its Service, also if keelson dies right after kubeadm has replaced it', async () => {
    const sim = await running();
    const metadata = { namespace, name: 'kube-dns', annotations: { 'example.com/team': 'network' } };
    const spec = { selector: { 'k8s-app': 'kube-dns' }, trafficDistribution: 'PreferClose' };
    storeOf(sim).put({ apiVersion: 'v1', kind: 'Service', metadata, spec }, 'kubectl');
    const dies = () => {
      const service = present(sim)?.find(SERVICE);
      if (service !== undefined && !textOf(service).includes('PreferClose')) sim.killOperators();
    };
    expect(await applyFile(sim, clusterFile(NEW), dies)).toBe('died');
    await sim.clock.advance(600_000);
    expect(await applyFile(sim, clusterFile(NEW))).toBe('done');
    expect(storeOf(sim).find(SERVICE)).toMatchObject({ metadata, spec });
    expect(textOf(storeOf(sim).find(DNS))).not.toContain('PreferClose');
  });

  it('keeps the containers that its owner has added', async () => {
    const sim = await running();
    const [exporter, shipper] = ['exporter', 'shipper'].map((name) => ({ name, image: `example.com/${name}:1` }));
    const initContainers = [{ name: 'zones', image: 'example.com/zones:1' }];
    const pod = { initContainers, containers: [exporter, { name: 'coredns' }, shipper] };
    storeOf(sim).mergePatch(DNS, { spec: { template: { spec: pod } } });
    expect(await applyFile(sim, clusterFile(NEW))).toBe('done');
    expect(storeOf(sim).find(DNS)?.spec).toMatchObject({
      template: { spec: { initContainers, containers: [{ name: 'coredns' }, exporter, shipper] } },
    });
  });

  /** Plays the Deployment's controller. The status is `rolling` as soon as kubeadm has run. */
  const controller = (sim: SimCluster, rolling: object) => () => {
    if (textOf(present(sim)?.find(KUBEADM_CONFIG)).includes(NEW)) present(sim)?.mergePatch(DNS, { status: rolling });
  };

  it('stops the upgrade before any worker is drained, as long as its new pods do not start', async () => {
    const sim = await running();
    const stalled = controller(sim, { replicas: 3, updatedReplicas: 2, availableReplicas: 1 });
    const error = /^kube\.component-down: the new CoreDNS does not come up: 0 of 2 new pods are ready/;
    expect(await applyFile(sim, clusterFile(NEW), stalled)).toMatch(error);
    expect(await applyFile(sim, clusterFile(NEW), stalled)).toMatch(error);
    expect(kubeletOfWorker(sim)).toContain(OLD);
    const repaired = controller(sim, { replicas: 2, updatedReplicas: 2, availableReplicas: 2 });
    expect(await applyFile(sim, clusterFile(NEW), repaired)).toBe('done');
  });

  it('does not stop the upgrade when it has more replicas than the cluster can schedule', async () => {
    const sim = await running();
    const status = { replicas: 5, updatedReplicas: 5, availableReplicas: 2 };
    storeOf(sim).mergePatch(DNS, { spec: { replicas: 5 }, status });
    expect(await applyFile(sim, clusterFile(NEW), controller(sim, status))).toBe('done');
  });
});
