import { describe, expect, it } from 'vitest';
import { errorCodes } from '../model/codes.ts';
import { run } from './testing/run.ts';

describe('explain', () => {
  it.each(['safety.quorum', 'error[safety.quorum]:', '[safety.quorum]', 'SAFETY.QUORUM'])('knows %s', async (given) => {
    const { code, out } = await run(['explain', given]);
    expect(code).toBe(0);
    expect(out).toMatch(
      /^safety\.quorum\n[\s\S]*\nnext: Bring the other members back[\s\S]*two of three[\s\S]*exit code 5\n$/,
    );
  });
  it('tells of every code, also as a document', async () => {
    const list = JSON.parse((await run(['explain', '-o', 'json'])).out);
    expect(list.codes).toHaveLength(Object.keys(errorCodes).length);
    const one = JSON.parse((await run(['explain', 'lock.held', '-o', 'json'])).out);
    expect(one).toMatchObject({ kind: 'Explanation', code: 'lock.held', exit: 4, more: expect.any(Array) });
  });
  it('lists those that begin so', async () => {
    const { out } = await run(['explain', 'lock.']);
    expect(out.match(/^\S+/gm)).toEqual(Object.keys(errorCodes).filter((code) => code.startsWith('lock.')));
  });
  it('tells of a field, and of those below it', async () => {
    const { code, out } = await run(['explain', 'spec.etcd.maintenance']);
    expect(code).toBe(0);
    expect(out).toMatch(/^spec\.etcd\.maintenance in cluster\.yaml\n/);
    for (const [given, path] of [
      ['spec.hosts[0].Roles', 'spec.hosts.roles'],
      ['hosts.roles', 'spec.hosts.roles'],
      ['hosts[].roles', 'spec.hosts.roles'],
      ['kubelet.maxPods', 'spec.kubelet'],
    ] as const)
      expect((await run(['explain', given])).out).toContain(`${path} in cluster.yaml`);
    // Both kinds of file have it.
    const both = JSON.parse((await run(['explain', 'spec.backup', '-o', 'json'])).out);
    expect(both).toMatchObject({ kind: 'FieldExplanation', fields: [{ file: 'cluster.yaml' }, { file: 'etcd.yaml' }] });
    const { err } = await run(['explain', 'spec.etcd.maintenence']);
    expect(err).toContain('Did you mean spec.etcd.maintenance?');
    expect((await run(['explain', 'memberHealthy'])).err).toContain('timeouts.memberHealthy?');
  });
  it.each([
    ['hold', 'adopt.hold'],
    ['HOLD', 'adopt.hold'],
    ['quorum', 'safety.quorum'],
    ['outlives', 'config.leaf-outlives-ca'],
    ['ends-first', 'status.ca-ends-first'],
  ])('suggests the codes of which %s is a part', async (word, meant) => {
    const { code, err } = await run(['explain', word]);
    expect(code).toBe(1);
    expect(err.slice(err.indexOf('Did you mean'))).toContain(meant);
  });
  it('asks what was meant', async () => {
    const { code, err } = await run(['explain', 'safety.quorm']);
    expect(code).toBe(1);
    expect(err).toContain('Did you mean safety.quorum?');
  });
});
