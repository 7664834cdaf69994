import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parseConfig } from '../../config/parse.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { desire } from '../../desired/desire.ts';
import { noFiles } from '../../desired/operator-files.ts';
import { digestOf } from '../../model/canonical-json.ts';
import { filesOf, readOperatorFiles } from './operator-files.ts';

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-files-'));
  mkdirSync(join(folder, 'cni'));
});
afterAll(() => rmSync(folder, { recursive: true }));

function configWith(spec: string): ClusterConfig {
  const text = `
apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
${spec}
  hosts:
    - { name: cp-0, address: 10.77.0.20, roles: [control-plane] }
    - { name: worker-0, address: 10.77.0.30, roles: [worker] }
`;
  const parsed = parseConfig(text, 'cluster.yaml');
  if (!parsed.ok) throw new Error(parsed.problems.map(({ message }) => message).join('\n'));
  return parsed.config;
}

const namespace = (name: string) => `apiVersion: v1\nkind: Namespace\nmetadata: {name: ${name}}\n`;
const flannel = (network: string) =>
  `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: kube-flannel-cfg, namespace: cni}\ndata: {net-conf.json: '{"Network": "${network}"}'}\n`;

describe('manifests of the pod network', () => {
  const named = (...files: readonly string[]) =>
    configWith(
      `  network: { cni: { kind: manifest, manifests: [${files.map((file) => `./cni/${file}`).join(', ')}] } }`,
    );
  const put = (name: string, text: string): void => writeFileSync(join(folder, 'cni', name), text);

  it('are read in the order of the files, with their places', async () => {
    put('b.yaml', namespace('cni'));
    put('a.yaml', `${flannel('10.244.0.0/16')}---\n${namespace('other')}`);
    const { manifests } = await readOperatorFiles(named('b.yaml', 'a.yaml'), folder);
    expect(manifests.map(({ object, where }) => [object.metadata.name, where])).toEqual([
      ['cni', './cni/b.yaml:1'],
      ['kube-flannel-cfg', './cni/a.yaml:1'],
      ['other', './cni/a.yaml:6'],
    ]);
  });

  it('are refused with file, document and field', async () => {
    put('b.yaml', namespace('cni'));
    put('wrong.yaml', `${flannel('10.9.0.0/16')}---\n${namespace('cni')}`);
    await expect(readOperatorFiles(named('b.yaml', 'wrong.yaml'), folder)).rejects.toMatchObject({
      code: 'kube.manifest',
      message: [
        'the manifests of the pod network cannot be used:',
        './cni/wrong.yaml:6: Namespace cni: is also at ./cni/b.yaml:1',
        './cni/wrong.yaml:1: ConfigMap kube-flannel-cfg: data["net-conf.json"].Network is 10.9.0.0/16, but spec.network.podSubnet 10.244.0.0/16',
      ].join('\n'),
    });
    put('empty.yaml', '# nothing yet\n');
    await expect(readOperatorFiles(named('empty.yaml'), folder)).rejects.toMatchObject({
      code: 'kube.manifest',
      message: './cni/empty.yaml holds no object',
    });
    put('bad.yaml', 'kind: Namespace\n');
    await expect(readOperatorFiles(named('bad.yaml'), folder)).rejects.toMatchObject({
      code: 'kube.manifest',
      message: expect.stringContaining('./cni/bad.yaml:1: Namespace: apiVersion is missing'),
    });
  });

  it('that cannot be read keep nobody from looking at the cluster', async () => {
    const config = named('none.yaml');
    const read = { config, folder, text: '' };
    const finding = { code: 'config.unreadable', message: `${join(folder, 'cni/none.yaml')} does not exist` };
    await expect(readOperatorFiles(config, folder)).rejects.toMatchObject(finding);
    expect(await filesOf('unread', read, 'cluster.yaml')).toEqual({ files: noFiles });
    for (const need of ['required', 'if-readable'] as const)
      expect(await filesOf(need, read, 'cluster.yaml')).toEqual({
        files: { ...noFiles, unusable: [{ input: 'network-files', finding: expect.objectContaining(finding) }] },
      });
  });
});

it('reads nothing where nothing is named', async () => {
  expect(await readOperatorFiles(configWith(''), folder)).toEqual(noFiles);
});

describe('files of the components', () => {
  const read = (content: string | Buffer, name = 'hook.yaml') => {
    writeFileSync(join(folder, 'hook'), content);
    return readOperatorFiles(configWith(`  controlPlane: { files: { ${name}: ./hook } }`), folder);
  };

  it('are kept as secrets, and another content makes a saved plan stale', async () => {
    const [one, other] = [await read('token: first'), await read('token: second')];
    expect(JSON.stringify(one)).not.toContain('first');
    expect(digestOf(one)).not.toBe(digestOf(other));
  });

  it('are refused with their line, and without their content', async () => {
    await expect(read('a: 1\ntoken: "pin" code\n')).rejects.toMatchObject({
      code: 'config.syntax',
      message: './hook:2: is not valid YAML (unexpected token)',
    });
    await expect(read(Buffer.from([0xff]), 'key')).rejects.toMatchObject({ code: 'config.encoding' });
    await expect(read('x'.repeat(2 ** 20 + 1))).rejects.toMatchObject({ code: 'config.too-large' });
    await expect(
      readOperatorFiles(configWith('  audit: { space: 1Gi, policy: ./none.yaml }'), folder),
    ).rejects.toMatchObject({ code: 'config.unreadable', action: expect.stringContaining('spec.audit.policy') });
  });

  it('may have one JSON object on each line', async () => {
    expect((await read('{"kind": "Policy"}\n{"kind": "Policy"}\n', 'abac.json')).forComponents).toHaveLength(1);
  });
});

describe('files of add-ons', () => {
  const put = (name: string, text: string): void => writeFileSync(join(folder, name), text);

  it('are read as Windows saves them, and may create the same namespace', async () => {
    put('one.yaml', `\uFEFF${namespace('flux').replaceAll('\n', '\r\n')}`);
    put('two.yaml', `${namespace('flux')}---\n${namespace('other')}`);
    const config = configWith('  addons: [./one.yaml, metrics-server, two.yaml]');
    const files = await readOperatorFiles(config, folder);
    const { addons } = desire(config, { is: 'absent' }, { source: 'preinstalled' }, null, files);
    const places = addons.map(({ manifests }) => manifests[0]?.where);
    expect(places).toEqual(['./one.yaml:1', 'metrics-server', 'two.yaml:5']);
  });

  it('are refused with the line when they repeat an object of a named add-on', async () => {
    put('copy.yaml', 'apiVersion: v1\nkind: Service\nmetadata: {name: metrics-server, namespace: kube-system}\n');
    await expect(readOperatorFiles(configWith('  addons: [metrics-server, ./copy.yaml]'), folder)).rejects.toThrow(
      './copy.yaml:1: Service metrics-server: is also at metrics-server',
    );
  });

  it.each([
    ['latin1', '', 4],
    ['utf16le', '\ufeff', 1],
  ] as const)('are refused in the encoding %s', async (encoding, mark, line) => {
    writeFileSync(join(folder, 'other.yaml'), `${mark}${namespace('flux')}# grüß\n`, encoding);
    await expect(readOperatorFiles(configWith('  addons: [./other.yaml]'), folder)).rejects.toThrow(
      `./other.yaml:${line}: is not UTF-8 text`,
    );
  });

  it('name their field when they are missing', async () => {
    await expect(
      readOperatorFiles(configWith('  addons: [metrics-server, ./none.yaml]'), folder),
    ).rejects.toMatchObject({
      code: 'config.unreadable',
      action: expect.stringContaining('spec.addons[1]'),
    });
  });
});

describe('patches beside spec.monitoring', () => {
  const read = (target: string, flag: string, spec = '  monitoring: { readers: [monitoring/prometheus] }') => {
    const patches = mkdtempSync(join(folder, 'patches-'));
    const patch = [{ op: 'add', path: '/spec/containers/0/command/-', value: flag }];
    writeFileSync(join(patches, `${target}+json.json`), JSON.stringify(patch));
    return readOperatorFiles(configWith(`  kubeadm: { patches: ${patches} }\n${spec}`), folder);
  };

  it.each([
    ['kube-controller-manager', '--bind-address=::'],
    ['kube-scheduler', '--bind-address=0.0.0.0'],
  ])('are refused when they give %s %s, because a socket would take its port at the next boot', async (to, flag) => {
    await expect(read(to, flag)).rejects.toThrow(`${flag} needs a port that spec.monitoring opens`);
    await expect(read(to, flag, '')).resolves.toBeDefined();
  });

  it.each([
    ['kube-scheduler', '--bind-address=127.0.0.1'],
    ['kube-apiserver', '--bind-address=0.0.0.0'],
  ])('may give %s %s', async (to, flag) => {
    await expect(read(to, flag)).resolves.toBeDefined();
  });
});

it('a chart without helm is noted, and stops no command from opening the cluster', async () => {
  vi.stubEnv('PATH', folder);
  onTestFinished(() => void vi.unstubAllEnvs());
  const config = configWith('  addons: [{ chart: ./web, name: web, namespace: web }]');
  const { files } = await filesOf('required', { config, folder, text: '' }, 'cluster.yaml');
  expect(files.unusable).toMatchObject([{ input: 'addon-charts', finding: { code: 'kube.chart' } }]);
});
