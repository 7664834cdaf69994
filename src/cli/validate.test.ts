import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run } from './testing/run.ts';

let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-validate-'));
});
afterAll(() => rmSync(folder, { recursive: true }));

describe('validate', () => {
  const spec = (more: string) => `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: bundle, bundle: /nowhere }
  hosts: [{ name: cp-0, address: 10.0.0.1, roles: [control-plane] }]
  etcd: { topology: stacked }
${more}`;
  it('says that a file is right, and leaves nothing behind', async () => {
    const own = mkdtempSync(join(folder, 'validate-'));
    writeFileSync(join(own, 'cluster.yaml'), spec(''));
    const { code, out } = await run(['validate', '-f', join(own, 'cluster.yaml')]);
    expect({ code, out }).toEqual({ code: 0, out: `${join(own, 'cluster.yaml')} is valid: cluster lab, 1 machine.\n` });
    expect(readdirSync(own)).toEqual(['cluster.yaml']);
  });
  it('warns about a setting that is probably not meant, and ends with 0', async () => {
    const file = join(folder, 'cluster.yaml');
    writeFileSync(file, spec('  kubelet: { evictionHard: { memory.available: 500Mi } }\n'));
    const { code, out } = await run(['validate', '-f', file]);
    expect(code).toBe(0);
    expect(out).toMatch(/^Warnings\n.*nodefs\.available.*mergeDefaultEvictionSettings.* is valid: /s);
  });
  it.each([
    ['a field', '  colour: blue\n', /cluster\.yaml:9:3: spec\.colour: /],
    ['a manifest that is not there', '  network: { cni: { kind: manifest, manifests: [cni.yaml] } }\n', /cni\.yaml/],
    ['a CA that is not there', '  pki: { ca: { certificate: ca.crt, key: ca.key } }\n', /ca\.crt/],
  ])('names %s', async (_what, more, says) => {
    const file = join(folder, 'cluster.yaml');
    writeFileSync(file, spec(more));
    const { code, err } = await run(['validate', '-f', file]);
    expect(code).toBe(1);
    expect(err).toMatch(says);
  });
  it('names the field of a file that is missing, and finds a key that cannot sign', async () => {
    const own = mkdtempSync(join(folder, 'validate-'));
    const openssl = (...args: string[]): void => void execFileSync('openssl', args, { cwd: own, stdio: 'pipe' });
    const file = join(own, 'cluster.yaml');
    writeFileSync(file, spec('  pki: { ca: { certificate: ca.crt, key: ca.key } }\n'));
    const said = async () => (await run(['validate', '-f', file])).err;
    expect(await said()).toContain('Correct spec.pki.ca.certificate in cluster.yaml');
    const curve = ['-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256'];
    openssl('genpkey', ...curve, '-out', 'ca.key');
    openssl('req', '-x509', '-key', 'ca.key', '-subj', '/CN=own', '-days', '9', '-out', 'ca.crt');
    expect(await said()).toBe('');
    openssl('genpkey', ...curve, '-out', 'ca.key');
    expect(await said()).toContain('the private key belongs to another certificate');
    openssl('genpkey', ...curve, '-aes256', '-pass', 'pass:secret', '-out', 'ca.key');
    expect(await said()).toContain('holds no unencrypted PEM private key');
    rmSync(join(own, 'ca.key'));
    expect(await said()).toBe('');
  });
  it('reads standard input', async () => {
    const { code, out } = await run(['validate', '-f', '-'], { readStdin: async () => spec('') });
    expect({ code, out }).toMatchObject({ code: 0, out: expect.stringMatching(/^Standard input is valid/) });
  });
});
