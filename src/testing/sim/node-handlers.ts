import { createHash } from 'node:crypto';
import { parse } from 'yaml';
import { paths } from '../../desired/paths.ts';
import { SURVIVOR_COPY } from '../../desired/survivor.ts';
import { urlHost } from '../../model/ip.ts';
import type { BuilderName } from '../../ports/command.ts';
import { embeddedPatches } from '../../render/patches.ts';
import { args, base64, fail, type Handler, ok, seconds, stdin, text } from './handler.ts';
import { readKubeadmConfig } from './kubeadm-config.ts';
import { besideInit } from './kubeadm-inert.ts';
import { hasLocalSocket, instanceConfig, patchedKubeletConfig } from './kubeadm-kubelet.ts';
import { madeByInit } from './kubeadm-objects.ts';
import { flagsFileOf, issueLeaf, kubeconfigs, LEAVES, nameOf, PKI } from './kubeadm-phases.ts';
import { authorityIn, BOOTSTRAP, KUBECONFIG, KUBELET_CERTIFICATE, KUBELET_CONFIG } from './kubelet.ts';
import { bridgeSysctls, type SimMachine } from './machine.ts';
import { jsonPatched, mergePatched } from './merge-patch.ts';
import { ofFiles } from './read-handlers.ts';
import { surveyOf } from './survey.ts';
import { extraFlags, REFUSED, unitOf } from './systemd.ts';
import { endpointNameOf, traitsOf } from './traits.ts';
import { refusedByKubelet } from './versions.ts';

/** The length and the header of a DNS response with one address. */
const DNS_ANSWER = '002d4b4c81800001000100000000';

const KUBECONFIGS = ['admin', 'super-admin', 'kubelet', 'bootstrap-kubelet', 'controller-manager', 'scheduler'];
const MANIFESTS = '/etc/kubernetes/manifests';

/** Simulates the commands that turn a machine into a Kubernetes node, and those that read a node's state. */
export const nodeHandlers = {
  'node-state': (m, c, world) => {
    const start = world.kube.startOf(m);
    const manifests = m
      .children(MANIFESTS)
      .map((path) => path.slice(MANIFESTS.length + 1))
      .filter((name) => /^[^./][^/]*\.yaml$/.test(name));
    return ok(
      text([
        ...KUBECONFIGS.flatMap((name) => kubeconfigLines(name, m.files.get(`/etc/kubernetes/${name}.conf`)?.content)),
        ...manifests.map((name) => `manifest=${name.replace(/\.yaml$/, '')}`),
        ...superAdmins(m, manifests).map((name) => `superAdmin=${name}`),
        ...(m.files.get(KUBECONFIG)?.content.match(/.+/g) ?? []).map(
          (line) => `kubeletKubeconfig=${line.replace(/(-data|token): .*/, '$1: x')}`,
        ),
        ...(wasConfigured(m) ? ['kubelet=yes'] : []),
        ...(m.files.has(KUBELET_CERTIFICATE)
          ? ['kubeletCertificate=yes', ...kubeletCertificateText(m)]
          : lostCertificate(m)),
        ...args(c).flatMap((name) => (m.sysctls.has(name) ? [`sysctl=${name}=${m.sysctls.get(name)}`] : [])),
        ...args(c)
          .filter((name) => !name.includes('.'))
          .map((name) => `module=${name}|${m.modules.get(name) ?? 'missing'}`),
        ...m.transients.flatMap((t) => (t.builder === 'kubeadm' && t.state === 'running' ? ['kubeadm=4242'] : [])),
        ...m.children('/etc/cni/net.d').map((path) => `cni=${path.slice('/etc/cni/net.d/'.length)}`),
        ...[...world.kube.componentsOn(m)].flatMap(([name, argv], n) => [
          `process=/proc/${4300 + n}/cmdline|${name.slice(0, 15)}`,
          `arguments=/proc/${4300 + n}/cmdline|${createHash('sha256')
            .update(`${argv.join('\0')}\0`)
            .digest('hex')}`,
        ]),
        ...(world.kube.networkPods.hasPolicyRules(m) ? ['policyRules=yes'] : []),
        `address=${m.address}`,
        ...(start === null ? [] : [`server=${start}|0|0`]),
      ]),
    );
  },
  /** Simulated containers write no logs, so this command returns nothing. Only `node-words` below simulates logs, for a crashed etcd or kubelet. */
  'founding-words': (m, _c, { etcd }) => {
    const isUnreadable = etcd.corruption.isUnreadable(etcd.data(m.id)?.memberId ?? '');
    const hasExited = isUnreadable && [...m.files.keys()].some((path) => path.includes(`/${SURVIVOR_COPY}/member/wal`));
    return ok(hasExited ? `${etcd.corruption.lastLine}\n` : '');
  },
  /** Simulated members write no log. */
  'snapshot-applied': () => ok(''),
  'backup-copy': () => ({ exitCode: 75, stdout: '', stderr: 'a simulated machine runs no containers' }),
  /** Simulated API servers write no audit log. */
  'audit-events': () => ok('absent\n'),
  'node-words': (m, _c, world) => {
    const ends = [KUBELET_CONFIG, paths.kubeletConfig].some((path) => REFUSED.test(m.files.get(path)?.content ?? ''));
    const said = 'E0101 00:00:00.000000 1 run.go:72] "command failed" err="imageGCHighThresholdPercent is too high"';
    const flag = refusedByKubelet(m.program('kubelet')?.version ?? '0.0.0', extraFlags(m));
    const ofFlag = `E0101 00:00:00.000000 1 run.go:72] "command failed" err="failed to parse kubelet flag: unknown flag: --${flag}"`;
    const etcd = world.etcd.restartsOfEnded(m.id);
    const ofEtcd = m.readOnly
      ? 'cannot access data directory: open /var/lib/etcd/.touch: read-only file system'
      : 'flag provided but not defined: -snapshot-cout';
    return ok(
      text([
        ...(etcd === null ? ['runs|etcd'] : [`log|etcd|${etcd}|${ofEtcd}`]),
        `kubelet-is|${unitOf(m, 'kubelet.service').state}`,
        ...(ends ? [`kubelet|${said}`] : []),
        ...(flag === null ? [] : [`kubelet|${ofFlag}`]),
      ]),
    );
  },
  'service-log': (m, c) => ok(m.rejects.get(args(c)[0] ?? '')?.logs ?? ''),
  // Nothing to do, because the pod subnet of a simulated node never changes.
  'leave-former-subnet': () => ok(),
  'remove-policy-rules': (m, _c, { kube }) => {
    kube.networkPods.removePolicyRules(m);
    return ok();
  },
  'leave-pod-network': (m, c, { kube }) => {
    if (args(c)[1] === 'flannel') kube.networkPods.removePolicyRules(m);
    for (const path of m.children('/etc/cni/net.d')) if (path.endsWith(`-${args(c)[1]}.conflist`)) m.remove(path);
    return ok();
  },
  'apply-sysctls': (m, c) => {
    const [modules = '', ...pairs] = args(c);
    if (modules.split(' ').includes('br_netfilter'))
      for (const [name, value] of bridgeSysctls) if (!m.sysctls.has(name)) m.sysctls.set(name, value);
    for (const name of modules.split(' ')) if (m.modules.has(name)) m.modules.set(name, 'loaded');
    for (let n = 0; n + 1 < pairs.length; n += 2) {
      const [name = '', value = ''] = pairs.slice(n);
      if (name === 'vm.dirty_bytes' && value === '0') return { ...ok(), exitCode: 1 };
      if (m.sysctls.has(name)) m.sysctls.set(name, value);
    }
    return ok();
  },
  'certificates-in': ofFiles((path, content) => {
    const block = certificateIn(path, content);
    return block === undefined ? [] : [`${path}|${base64(`${block}\n`)}`];
  }),
  'node-fitness': (m) =>
    ok(
      text([
        'cpus=4',
        'memoryKiB=8000000',
        'address=lo|127.0.0.1/8',
        `address=eth0|${m.address}/24`,
        'default=4',
        'default=6',
      ]),
    ),
  'reach-ports': (m, c, world) => {
    const found: string[] = [];
    // The first argument is a shared script, which is skipped. Then follows one group of arguments for each port, prefixed by the group's length.
    let left = args(c).slice(1);
    while (left.length > 0) {
      const end = Number(left[0]) + 1;
      const [, own = '', , port, , , , ...targets] = left.slice(0, end);
      left = left.slice(end);
      const reached = (a: string): boolean => a === own || (world.reaches(m, a) && !m.dropped.includes(`${a}:${port}`));
      found.push(...targets.map((a) => `${port}|peer|${a}|${reached(a) ? 'ok|' : 'failed|no answer'}`));
    }
    return ok(text(found));
  },
  'exchange-datagrams': (m, c, world) => {
    const [own = '', , , , ...called] = args(c);
    const hears = (a: string): boolean => a === own || world.reaches(m, a);
    return ok(text(called.map((a) => `${hears(a) ? 'heard' : 'silent'}|${a}`)));
  },
  'load-balancer-state': (m, _c, world) => {
    const length = m.address.includes(':') ? 64 : 24;
    const held = world.virtualIpsOf(m).map((address) => `address=eth0|${address}/${length === 24 ? 32 : 128}`);
    return ok(text([`address=lo|127.0.0.1/8`, `address=eth0|${m.address}/${length}`, ...held]));
  },
  /** Probes the API endpoint. If no machine has the endpoint's address, it counts as a load balancer that forwards to any ready API server. */
  'probe-endpoint': (m, c, world) => {
    const [address = '', , endpoint = ''] = args(c);
    if (world.away(m, address) || world.kube.isDead(address)) return ok('timed-out\n');
    // Nobody has the virtual IP of a new network before the machines have been set up for it.
    const isNew = m.oldAddresses.length > 0 && !m.files.get('/etc/kubernetes/admin.conf')?.content.includes(address);
    if (isNew && !world.virtualIpsOf(m).includes(address) && world.kube.reach(m, endpoint) === null)
      return ok('timed-out\n');
    if (world.kube.reach(m, endpoint) === null) return ok('refused\n');
    return ok(world.kube.isTrusted(m, endpoint) ? 'answers\n' : 'silent\n');
  },
  'resolve-name': (_m, { argv: [, , name = ''] }, world) => ok(`${world.kube.dnsRecords.get(name) ?? name} STREAM\n`),
  'endpoint-name': (m, c, { kube }) => {
    const [name = ''] = args(c);
    return ok(endpointNameOf(m, name, kube.dnsRecords.get(name) ?? name));
  },
  traits: (m, c) => ok(traitsOf(m, args(c))),
  survey: (m, _c, world) => ok(surveyOf(m, world)),
  'other-holders': () => ok(),
  'heard-routers': () => ok(),
  'listen-for-routers': () => ok(),
  'service-reach': (m, _c, { kube }) => {
    const { api, dns } = kube.servicesOn(m);
    return ok(!api || kube.areServicesBroken ? '' : `api=ok\n${dns ? `dns=${DNS_ANSWER}\n` : ''}`);
  },
  'pod-reach': (m, c, world) => {
    const [resolvConf = '', from, , plugins = '', , forwarders = '', dns = '', ...peers] = args(c);
    const store = world.kube.reach(m, 'any');
    const pods = store?.all('Pod') ?? [];
    const podAt = (ip: string) => pods.find(({ status }) => (status as { podIP?: string } | undefined)?.podIP === ip);
    const answers = (address: string): boolean => {
      const pod = podAt(address);
      if (pod === undefined) return address === '10.96.0.10' && (store === null || world.kube.servicesOn(m).dns);
      const ends = [m.id, (pod.spec as { nodeName: string }).nodeName];
      return !ends.some((node) => world.kube.withoutPodRoutes.has(node));
    };
    const largestTo = (address: string): number => {
      const { nodeName = '' } = (podAt(address)?.spec ?? {}) as { nodeName?: string };
      return Math.min(m.podMtu, ...[m.id, nodeName].map((node) => world.kube.largestPackets.get(node) ?? m.podMtu));
    };
    return ok(
      text([
        ...(resolvConf === '' || m.files.has(resolvConf) ? [] : ['resolver=missing']),
        // Most simulated bundles have no plug-ins, so only one that keelson has placed can be missing.
        ...plugins.split(' ').flatMap((path) => (m.stamps.has(path) && !m.files.has(path) ? [`plugin=${path}`] : [])),
        ...[dns, ...peers].filter(Boolean).map((address) => `answer=${address}|${answers(address) ? DNS_ANSWER : ''}`),
        ...peers.filter(answers).map((address) => `mtu=${address}|${m.podMtu}|${largestTo(address)}`),
        ...(forwarders !== '' && m.hasNameServer
          ? ['resolves', ...forwarders.split(' ').filter((one) => world.kube.staleForwarders.has(one))]
          : []
        ).map((said) => `outside=${said}`),
        ...(from === '' ? m.lostHostPorts.map((line) => `hostPort=${line}`) : []),
      ]),
    );
  },
  'disable-servers': () => ok(),
  'check-load-balancer': (m, c) => {
    const [program = ''] = args(c);
    if (m.program(program) === null) return fail(127, `sh: ${program}: not found`);
    const good = (program === 'haproxy' ? /^frontend /m : /^vrrp_instance /m).test(stdin(c));
    return good ? ok() : fail(1, 'unknown keyword');
  },
  'kubeadm-kubeconfigs': (m, c, world) => {
    const { config } = readKubeadmConfig(stdin(c));
    const own = config?.of('InitConfiguration');
    if (own === undefined) return fail(1, 'error: no InitConfiguration');
    const { advertiseAddress = m.address, bindPort = 6443 } = own.localAPIEndpoint ?? {};
    const cluster = config?.of('ClusterConfiguration');
    const endpoint = cluster?.controlPlaneEndpoint;
    const at = { m, world };
    // The simulated clock waits for a real signature, so the next command finds the certificates.
    void kubeconfigs(
      at,
      cluster,
      nameOf(at, own.nodeRegistration ?? {}),
      `${urlHost(advertiseAddress)}:${bindPort}`,
      args(c).includes('super-admin') && 'only super-admin',
      { trusted: atob(args(c)[0] ?? ''), renewed: args(c).slice(1), ...(endpoint !== undefined && { endpoint }) },
    );
    return ok();
  },
  'kubeadm-objects': (m, c, world) => {
    const { config } = readKubeadmConfig(stdin(c));
    if (config === null) return fail(1, 'error: no kind of that name is registered');
    if (args(c)[0] === 'kubelet') return ok(config.text('KubeletConfiguration'));
    if (args(c)[0] === 'kubelet-files') {
      const kubeadm = m.program('kubeadm')?.version ?? '';
      const patches = [...stdin(c).matchAll(/^#patch (\S+) (\S+)$/gm)]
        .map(([, name = '', data = '']) => ({ name, content: Buffer.from(data, 'base64').toString() }))
        .toSorted((a, b) => (a.name < b.name ? -1 : 1));
      const registration = config.of('InitConfiguration')?.nodeRegistration ?? {};
      return ok(
        text([
          `config.yaml|${base64(patchedKubeletConfig(kubeadm, config.text('KubeletConfiguration'), patches))}`,
          ...(hasLocalSocket(kubeadm) ? [`instance-config.yaml|${base64(instanceConfig())}`] : []),
          `kubeadm-flags.env|${base64(flagsFileOf({ m, world }, registration, false))}`,
        ]),
      );
    }
    const server = config.of('ClusterConfiguration')?.controlPlaneEndpoint ?? `${urlHost(m.address)}:6443`;
    const objects = [...madeByInit(config, m, world.wallMs(), server), ...besideInit(true)];
    const patches = embeddedPatches(stdin(c)).map((patch) => parse(patch) as unknown);
    const patched = objects.map((one) => (one.kind === 'Deployment' ? patches.reduce(withPatch, one) : one));
    return ok(patched.map((object) => `---\n${JSON.stringify(object)}\n`).join(''));
  },
  'set-server': setField('server'),
  'set-authorities': setField('certificate-authority-data'),
  'kubeadm-certificates': (m, c, world) => {
    const authorities = ['ca', 'front-proxy-ca'].map((name) => `${PKI}/${name}.key`);
    if (!authorities.every((path) => m.files.has(path))) return fail(1, 'cp: cannot stat');
    if (readKubeadmConfig(stdin(c)).config === null) return fail(1, 'error: no kind of that name is registered');
    const cluster = readKubeadmConfig(stdin(c)).config?.of('ClusterConfiguration');
    // The simulated clock waits for a real signature, so the next command finds the files.
    for (const [base, ca] of LEAVES.filter(([name]) => args(c).includes(name)))
      void issueLeaf({ m, world }, cluster, base, ca, base === 'apiserver' ? atob(args(c)[0] ?? '') : '');
    return ok();
  },
  'use-kubelet-certificate': (m, c, world) => {
    const content = m.files.get(args(c)[0] ?? '')?.content;
    if (content === undefined) return fail(1, 'No such file or directory');
    m.putFile(KUBELET_CERTIFICATE, content, '600', seconds(world));
    return ok();
  },
} satisfies Partial<Record<BuilderName, Handler>>;

/** Applies a JSON patch, or any other one as a merge patch. */
function withPatch(object: unknown, patch: unknown): unknown {
  return Array.isArray(patch) ? jsonPatched(object, patch) : mergePatched(object, patch);
}

function kubeconfigLines(name: string, content = ''): string[] {
  const cas = authorityIn(content);
  const server = /^ *server: *(\S+)/m.exec(content)?.[1];
  if (content === '') return [];
  return [
    `kubeconfig=${name}`,
    ...(cas === '' ? [] : [`authority=${name}|${btoa(cas)}`]),
    ...(server === undefined ? [] : [`serverOf=${name}|${server}`]),
  ];
}

function wasConfigured({ files }: SimMachine): boolean {
  if (files.has(KUBELET_CONFIG)) return true;
  // A simulated init that has not finished has the kubelet's certificate already, which a real one has not.
  if (files.has('/etc/kubernetes/super-admin.conf')) return false;
  const [hasCertificate, hasKubeconfig] = [files.has(KUBELET_CERTIFICATE), files.has(KUBECONFIG)];
  const isControlPlane = files.has(`${MANIFESTS}/kube-apiserver.yaml`) && !files.has(BOOTSTRAP);
  return isControlPlane ? hasCertificate || hasKubeconfig : hasCertificate && hasKubeconfig;
}

function lostCertificate(m: SimMachine): string[] {
  const text = m.files.get('/etc/kubernetes/kubelet.conf')?.content ?? '';
  const isOther = (line: string): boolean => line.includes('client-certificate') && !line.includes(KUBELET_CERTIFICATE);
  return text === '' || text.split('\n').some(isOther) ? [] : ['kubeletCertificateLost=yes'];
}

function kubeletCertificateText(m: SimMachine): string[] {
  const block = certificateIn(KUBELET_CERTIFICATE, m.files.get(KUBELET_CERTIFICATE)?.content ?? '');
  return block === undefined ? [] : [`kubeletCertificateText=${block.split('\n').slice(1, -1).join('|')}`];
}

/** Returns the static pods that use super-admin.conf; empty when that file does not exist. */
function superAdmins(m: SimMachine, manifests: readonly string[]): string[] {
  if (!m.files.has('/etc/kubernetes/super-admin.conf')) return [];
  const reads = (name: string): boolean =>
    m.files.get(`${MANIFESTS}/${name}`)?.content.includes('super-admin.conf') === true;
  return manifests.filter(reads).map((name) => name.replace(/\.yaml$/, ''));
}

function certificateIn(path: string, content: string): string | undefined {
  const data = path.endsWith('.conf') ? /^ *client-certificate-data: *(\S+)/m.exec(content)?.[1] : undefined;
  const pem = path.endsWith('.conf') ? atob(data ?? '') : content;
  return /^-----BEGIN CERTIFICATE-----\n(?:[A-Za-z0-9+/=]+\n)*-----END CERTIFICATE-----$/m.exec(pem)?.[0];
}

/** Returns the handler of a command that sets one field in kubeconfigs. */
function setField(field: string): Handler {
  return (m, c, world) => {
    const [value = '', ...files] = args(c);
    for (const path of files) {
      const file = m.files.get(path);
      if (file === undefined) return fail(2, `sed: can't read ${path}: No such file or directory`);
      m.putFile(
        path,
        file.content.replaceAll(new RegExp(`^( *${field}: *).*`, 'gm'), `$1${value}`),
        file.mode,
        seconds(world),
      );
    }
    return ok();
  };
}
