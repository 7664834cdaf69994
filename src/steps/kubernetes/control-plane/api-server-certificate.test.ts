import { describe, expect, it } from 'vitest';
import type { View } from '../../../facts/types.ts';
import { hostId } from '../../../model/ids.ts';
import { createIssuer } from '../../../pki/issuer.ts';
import { manualClock } from '../../../testing/manual-clock.ts';
import { entry, filesFact, nodeFact } from '../../../testing/views/facts.ts';
import { kubeNode } from '../../../testing/views/nodes.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { done, worldWith } from '../../../testing/world.ts';
import { apiServerCertificate } from './api-server-certificate.ts';

const PATH = '/etc/kubernetes/pki/apiserver.crt';
const on = hostId('cp-0');
const step = apiServerCertificate.bind({}, on);
const issuer = createIssuer({ clock: manualClock() });
const algorithm = 'ecdsa-p256';
const ca = await issuer.createCa({ commonName: 'kubernetes', algorithm, validitySeconds: 86_400 });
const leaf = async (...dns: string[]): Promise<string> => {
  const names = { dns: ['cp-0', 'kubernetes', ...dns], ips: ['10.77.0.20', '10.77.0.100'] };
  const spec = { commonName: 'kube-apiserver', ekus: ['serverAuth'] as const, ...names, algorithm } as const;
  return (await issuer.issue({ ...spec, validitySeconds: 3600 }, ca)).certificate;
};

interface Seen {
  text?: string;
  wanted?: readonly string[];
  before?: readonly string[];
  joined?: boolean;
  /** The endpoint in kubeadm's ConfigMap. */
  running?: string;
  /** The API server's client certificates that are gone. */
  gone?: readonly string[];
  /** The certificates of which only the private key is gone. */
  keyless?: readonly string[];
}

function viewOf({ text, running, wanted = [], before = [], joined = true, gone = [], keyless = [] }: Seen): View {
  const controlPlane = `    loadBalancer: { kind: haproxy-keepalived, virtualIP: 10.77.0.100 }
    apiServer: { certSANs: ${JSON.stringify(wanted)} }
`;
  const node = nodeFact({
    kubeletConfigured: true,
    kubeconfigs: new Set(['kubelet']),
    manifests: new Set(['kube-apiserver']),
  });
  const labels = joined ? { 'node-role.kubernetes.io/control-plane': '' } : {};
  const others = ['apiserver-kubelet-client', 'front-proxy-client'].filter((name) => !gone.includes(name));
  const keys = ['apiserver', ...others].filter((name) => !keyless.includes(name));
  const files = filesFact(
    {
      ...Object.fromEntries(others.map((name) => [`/etc/kubernetes/pki/${name}.crt`, ca.certificate])),
      ...(text === undefined ? {} : { [PATH]: text }),
    },
    { entries: keys.map((name) => entry(`/etc/kubernetes/pki/${name}.key`)) },
  );
  return nodesView(stackedConfig({ source: 'preinstalled', controlPlane }), {
    vault: openVault('handed-over', { inventory: { settings: { certSANs: ['10.77.0.100', ...before] } } }),
    hosts: { 'cp-0': { node, files } },
    kube: {
      cluster: {
        ...(running && { kubeadmConfig: `kind: ClusterConfiguration\ncontrolPlaneEndpoint: ${running}\n` }),
        nodes: new Map([['cp-0', kubeNode({ labels })]]),
      },
    },
  });
}

function verdict(seen: Seen): unknown {
  const check = step.judge(viewOf(seen));
  return check.is === 'needed' ? check.changes.map(({ summary }) => summary) : check.is;
}

describe('the verdict', () => {
  it('leaves a certificate that names all, whatever else kubeadm has put in', async () => {
    expect(verdict({ text: await leaf() })).toBe('satisfied');
    expect(verdict({ text: await leaf('api.example.com'), wanted: ['api.example.com'] })).toBe('satisfied');
    // cluster.yaml has never named it, so nothing drops it.
    expect(verdict({ text: await leaf('by.hand.example.com') })).toBe('satisfied');
    // kubeadm adds these names whether they are listed or not.
    expect(verdict({ text: await leaf(), before: ['kubernetes', '10.96.0.1'] })).toBe('satisfied');
  });

  it('has one issued anew that has expired, also where nobody can ask the API any more', async () => {
    const seen = viewOf({ text: await leaf() });
    const then = seen.facts.hosts.get(on);
    if (then?.files.is !== 'known') throw new Error('the scene has no files');
    const hosts = new Map([[on, { ...then, files: { ...then.files, at: '2026-01-01T01:00:01.000Z' } }]]);
    const kube: View['facts']['kube'] = { is: 'known', value: { servers: new Map(), cluster: null }, at: '' };
    for (const facts of [
      { ...seen.facts, hosts },
      { ...seen.facts, hosts, kube },
    ]) {
      const check = step.judge({ ...seen, facts });
      const changes = check.is === 'needed' ? check.changes.map(({ summary }) => summary) : [];
      expect(changes).toEqual([`issue ${PATH} anew: it expired at 2026-01-01T01:00:00.000Z`]);
    }
  });

  it('adds names that are new, and drops those that are wanted no more', async () => {
    expect(verdict({ text: await leaf(), wanted: ['api.example.com'] })).toEqual([
      `issue ${PATH} anew, for api.example.com too`,
    ]);
    const text = await leaf('api.example.com');
    expect(verdict({ text, before: ['api.example.com'] })).toEqual([`issue ${PATH} anew, without api.example.com`]);
    // kubeadm adds this name by itself.
    expect(verdict({ text, before: ['kubernetes'] })).toBe('satisfied');
  });

  it('has one issued where there is none, and leaves alone what it cannot read', () => {
    expect(verdict({})).toEqual([`issue ${PATH}`]);
    expect(verdict({ text: 'spoilt', wanted: ['api.example.com'] })).toBe('satisfied');
    expect(verdict({ text: ca.certificate, wanted: ['api.example.com'] })).toBe('satisfied');
    expect(verdict({ joined: false })).toBe('satisfied');
  });

  it('has those issued with which it proves who it is, where they are gone', async () => {
    expect(verdict({ text: await leaf(), gone: ['front-proxy-client'] })).toEqual([
      'issue /etc/kubernetes/pki/front-proxy-client.crt',
    ]);
    expect(verdict({ text: await leaf(), keyless: ['apiserver'] })).toEqual([`issue ${PATH}`]);
  });
});

it('has it made beside the old one, where kubeadm finds the authority and no certificate', async () => {
  const given: string[] = [];
  const world = worldWith({
    host: {
      run: async ({ argv, stdin }) => {
        given.push(argv.slice(2).join(' '), String(stdin));
        return done();
      },
    },
  });
  await step.apply(world, viewOf({ wanted: ['api.example.com'], gone: ['front-proxy-client'] }));
  expect(given[0]).toMatch(/kubeadm init phase certs .* apiserver front-proxy-client$/s);
  expect(given[1]).toContain('kind: ClusterConfiguration\ncertificatesDir: /run/keelson/issued\n');
  expect(given[1]).toContain('- api.example.com');
});

it('keeps the name of an old endpoint until the step that drops it', async () => {
  const given: string[] = [];
  const run = async ({ stdin }: { stdin?: unknown }) => {
    given.push(String(stdin));
    return done();
  };
  const view = viewOf({ text: await leaf('old.example.com'), running: 'old.example.com', wanted: ['api.example.com'] });
  const dropping = apiServerCertificate.bind({ former: 'drop' }, on);
  expect(dropping.judge(view)).toMatchObject({ changes: [{ summary: `issue ${PATH} anew, without old.example.com` }] });
  for (const one of [step, dropping]) await one.apply(worldWith({ host: { run } }), view);
  expect(given.map((text) => text.match(/\w+(?=\.example\.com)/g))).toEqual([['api', 'old'], ['api']]);
});
