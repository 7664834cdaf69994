import { expect, it } from 'vitest';
import { kubeRouterContainer } from './kube-router.ts';

function argsOf(serviceSubnets: readonly string[], podSubnets: readonly string[], nodePorts?: string): string[] {
  return Object(kubeRouterContainer({ image: 'kube-router', serviceSubnets, nodePorts }, podSubnets, [])).args;
}

it.each([
  [['10.96.0.0/12'], ['10.244.0.0/16'], true, false],
  [['fd00:10:96::/112'], ['fd00:10:244::/56'], false, true],
  [['10.96.0.0/12', 'fd00:10:96::/112'], ['10.244.0.0/16', 'fd00:10:244::/56'], true, true],
])('enforces policies in each IP family of a cluster with the Services %s', (services, pods, ipv4, ipv6) => {
  expect(argsOf(services, pods)).toEqual(
    expect.arrayContaining([
      `--enable-ipv4=${ipv4}`,
      `--enable-ipv6=${ipv6}`,
      `--service-cluster-ip-range=${services.join(',')}`,
    ]),
  );
});

it('gets the API server’s range of node ports, unless it would refuse to start with that form', () => {
  const ranges = (nodePorts?: string) =>
    argsOf(['10.96.0.0/12'], ['10.244.0.0/16'], nodePorts).filter((flag) => flag.includes('node-port'));
  expect([ranges('20000-40000'), ranges('20000+100'), ranges()]).toEqual([
    ['--service-node-port-range=20000-40000'],
    [],
    [],
  ]);
});
