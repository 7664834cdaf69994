import { expect } from 'vitest';
import { defaultKubernetesVersion } from '../../../lab/bundle/versions.ts';
import type { Machine } from '../../../lab/index.ts';
import { failedApply } from '../../e2e/failed-apply.ts';
import type { Case } from '../journey.ts';

const IN_INIT = { host: 'cp-0', step: 'create the first control plane on cp-0' };

/** The machines reach no registry in any case. With this entry a pull fails at once. It is synced, so that it survives the power cuts. */
export async function refusePulls(machine: Machine): Promise<void> {
  await machine.exec(['sh', '-ec', 'echo 127.0.0.1 registry.k8s.io ghcr.io >>/etc/hosts; sync']);
}

export const missingImageCase: Case = {
  name: 'kubeadm init fails, because an image cannot be pulled',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    const image = `registry.k8s.io/kube-scheduler:${defaultKubernetesVersion}`;
    const told = await failedApply(cluster, 'place the control plane’s shared keys on cp-0', () =>
      cluster.machine('cp-0').exec(['ctr', '-n', 'k8s.io', 'images', 'rm', '--sync', image]),
    );
    expect.soft(told).toMatchObject({ code: 'kubeadm.component', ...IN_INIT });
    expect.soft(told.message).toContain(`ImagePull: cp-0 cannot get the image ${image}`);
    // The runtime's own words.
    expect.soft(told.message).toContain('dial tcp 127.0.0.1:443: connect: connection refused');
    expect.soft(told.action).toContain('import the image on');
  },
};

export const busyPortCase: Case = {
  name: 'kubeadm init fails, because its preflight check finds a busy port',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    // keelson makes its own check only before a bootstrap, and etcd is bootstrapped by now.
    const machine = cluster.machine('cp-0');
    await machine.exec(['systemd-run', '--unit=squatter', 'socat', 'TCP-LISTEN:10259,fork,reuseaddr', 'PIPE']);
    const told = await failedApply(cluster);
    await machine.exec(['systemctl', 'stop', 'squatter.service']);
    expect.soft(told).toMatchObject({ code: 'kubeadm.preflight', ...IN_INIT });
    expect.soft(told.message).toContain('Port-10259: Port 10259 is in use');
    expect.soft(told.action).toContain('Stop the program that uses port 10259 on cp-0');
    expect.soft(told.action).toContain('spec.kubeadm.ignorePreflightErrors');
  },
};

export const wrongFlagCase: Case = {
  name: 'kubeadm init fails, because the API server refuses a flag, and says so itself',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    cluster.editConfig(({ spec }) => {
      spec.controlPlane = { apiServer: { extraArgs: [{ name: 'min-request-timeout', value: 'soon' }] } };
    });
    const told = await failedApply(cluster);
    cluster.editConfig(({ spec }) => {
      delete spec.controlPlane.apiServer;
    });
    expect.soft(told).toMatchObject({ code: 'kubeadm.component', ...IN_INIT });
    expect.soft(told.message).toContain('kube-apiserver on cp-0 exits as soon as it starts: invalid argument "soon"');
    expect.soft(told.action).toContain('spec.controlPlane.apiServer.extraArgs');
    // The error keeps its evidence: the container's log, and kubeadm's own output.
    expect.soft(told.output).toMatch(/--- kube-apiserver, container \d+\nError: invalid argument "soon"/);
    expect.soft(told.output).toContain('[control-plane] Creating static Pod manifest for "kube-apiserver"');
  },
};
