import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { olderKubernetesVersion as OLDER, defaultKubernetesVersion as VERSION } from '../../lab/bundle/versions.ts';
import { becomeRedHat, serveRpmRepository } from '../../lab/red-hat.ts';
import { shellOn } from '../e2e/certificate-reader.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { createNodes } from '../e2e/nodes.ts';
import { bringImages, expectNewest } from '../e2e/upgrade-cases.ts';

// A Debian machine with the tools of Red Hat's family stands in for the family itself, of which no machine can be had here.
describe('a machine with dnf', () => {
  let cluster: TestCluster;
  const on = (command: string) => shellOn(cluster.machine('cp-0'))(command);
  beforeAll(async () => {
    const { dir } = await ensureBundle({ content: 'cluster', kubernetesVersion: OLDER });
    const machines = [{ name: 'cp-0' }];
    cluster = await createNodes({ name: 'e2e-red-hat', source: 'packages', kubernetesVersion: OLDER, machines });
    await on('rm -f /etc/containerd/config.toml');
    await becomeRedHat(cluster.machine('cp-0'));
    const { url, signingKey } = await serveRpmRepository(cluster.machine('cp-0'), dir);
    writeFileSync(join(cluster.folder, 'key.asc'), signingKey);
    cluster.editConfig(({ spec }) => {
      spec.software.repository = { url: url.replace('/rpm/', '/deb/'), signingKey: './key.asc' };
    });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  }, 300_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('becomes a cluster, with containerd as Docker’s package leaves it', { timeout: 400_000 }, async () => {
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 380_000 });
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await cluster.keelsonEnds(0, ['status']);
    expect(await on('rpm -q kubelet kubeadm containerd.io')).toMatch(/^kubelet-1.*\nkubeadm-1.*\ncontainerd.io-.*\n$/);
  });

  it('is upgraded with the packages that prepare has downloaded', { timeout: 1_200_000 }, async () => {
    const { dir } = await ensureBundle({ content: 'cluster' });
    await on('dnf -q -y install --disableexcludes=all kubectl');
    await bringImages(cluster.machine('cp-0'), dir);
    await serveRpmRepository(cluster.machine('cp-0'), dir);
    cluster.editConfig(({ spec }) => {
      spec.kubernetesVersion = VERSION;
    });
    const version = VERSION.slice(1);
    const downloads = () => on(`journalctl -q -u rpm-repository | grep -c 'GET .*/kubelet-${version}-'`);
    await cluster.keelsonEnds(0, ['prepare', '--yes'], { timeoutMs: 300_000 });
    await expect.poll(downloads).toBe('1\n');
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 700_000 });
    expect(await downloads()).toBe('1\n');
    expect(await on("rpm -q --qf '%{VERSION} ' kubelet kubeadm kubectl")).toBe(`${version} `.repeat(3));
    await expectNewest(cluster);
  });

  it('the system’s own updates leave Kubernetes alone', async () => {
    expect(await on('dnf -q list --available kubelet 2>&1; true')).toContain('No matching Packages');
    expect(await on('dnf -q list --showduplicates --disableexcludes=all kubelet')).toContain('keelson-kubernetes');
  });

  it('a program that a power cut has left empty is installed again', async () => {
    await on(': >/usr/bin/kubeadm');
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await on('kubeadm version -o short')).toBe(`${VERSION}\n`);
  });

  it('a version that no repository has is named', async () => {
    await on('dnf -y remove kubeadm');
    await on('rm /opt/red-hat/served/rpm/*/kubeadm*; createrepo_c -q /opt/red-hat/served/rpm');
    const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
    expect(stderr.replace(/\s+/g, ' ')).toContain(`no package repository of cp-0 has kubeadm-${VERSION.slice(1)}-*`);
  });

  it('a repository that is not reached is named, with its file', async () => {
    await on('systemctl stop rpm-repository');
    const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
    expect(stderr).toContain('error[software.repository-failed]');
    expect(stderr.replace(/\s+/g, ' ')).toMatch(
      /dnf gets nothing from http:\S+\/rpm \(\/etc\/yum\.repos\.d\/keelson\.repo\)/,
    );
  });

  it('a reset takes the package source away', async () => {
    await cluster.keelsonEnds(0, ['reset', '--yes', '--confirm', 'lab']);
    expect(await on('ls /etc/yum.repos.d /etc/pki/rpm-gpg')).not.toContain('keelson');
  });
});
