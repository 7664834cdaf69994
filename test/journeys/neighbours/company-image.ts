import { expect } from 'vitest';
import type { Machine } from '../../../lab/index.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';

const LEFT_OVERS = `set -e
  mkdir -p /etc/systemd/system.conf.d /etc/cni/net.d
  printf '[Manager]\\nDefaultEnvironment=HTTPS_PROXY=http://127.0.0.1:9 HTTP_PROXY=http://127.0.0.1:9\\n' >/etc/systemd/system.conf.d/proxy.conf
  cat >/etc/cni/net.d/87-podman-bridge.conflist <<'END'
{ "cniVersion": "0.4.0", "name": "podman", "plugins": [{ "type": "bridge", "bridge": "cni-podman0", "isGateway": true, "ipMasq": true,
  "ipam": { "type": "host-local", "routes": [{ "dst": "0.0.0.0/0" }], "ranges": [[{ "subnet": "10.88.0.0/16", "gateway": "10.88.0.1" }]] } }] }
END
  systemctl daemon-reexec`;

/** The company's image has a proxy for all services, and Podman was used there once. Nothing listens at the proxy's address. */
export async function useCompanyImage(machine: Machine): Promise<void> {
  await machine.exec(['sh', '-c', LEFT_OVERS]);
}

export const companyImageCase: Case = {
  name: 'pods do not get Podman’s network, and kubelets do not use the image’s proxy',
  run: async (cluster) => {
    const dns = ['-n', 'kube-system', 'get', 'pods', '-l', 'k8s-app=kube-dns'];
    const addresses = (await ctl(cluster, ...dns, '-o', 'jsonpath={.items[*].status.podIP}')).split(' ');
    // A third one may be ending: CoreDNS has just been spread over both machines.
    expect(addresses.length).toBeGreaterThanOrEqual(2);
    for (const address of addresses) expect(address).toMatch(/^10\.244\./);
    // The kubelet of an external etcd connects to no API server, so it may keep the proxy.
    for (const machine of ['cp-0', 'worker-0'].map(cluster.machine)) {
      const { stdout } = await machine.exec(['sh', '-c', 'tr "\\0" "\\n" <"/proc/$(pidof -s kubelet)/environ"']);
      expect(stdout).toContain('PATH=');
      expect(stdout).not.toMatch(/https?_proxy/i);
    }
  },
};
