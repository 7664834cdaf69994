import { nodeFitness } from '../../ports/commands/preflight/preflight.ts';
import { defineProbe, keyValues, only, UnreadableFact } from '../probe.ts';
import type { FitnessFact } from './types.ts';

export const fitnessProbe = defineProbe<FitnessFact>({
  commands: (desired, on) => (desired.nodes.some(({ host }) => host === on) ? [nodeFitness()] : []),
  parse: (results) => {
    const found = keyValues(only(results).stdout);
    const number = (key: string): number => Number(found.get(key)?.[0] || Number.NaN);
    const [cpus, memoryKiB] = [number('cpus'), number('memoryKiB')];
    if (Number.isNaN(cpus + memoryKiB)) throw new UnreadableFact('the machine did not report its CPUs and memory');
    const pairs = (key: string): [string, string][] =>
      (found.get(key) ?? []).map((line) => [line.slice(0, line.indexOf('|')), line.slice(line.indexOf('|') + 1)]);
    const [proxied] = found.get('kubeletproxy') ?? [];
    const exempt = (found.get('kubeletnoproxy') ?? found.get('noproxy'))?.at(-1) ?? '';
    return {
      cpus,
      memoryKiB,
      lacks: found.get('lacks') ?? [],
      ...(found.has('controllers') ? { cgroupControllers: found.get('controllers')?.[0]?.split(' ') ?? [] } : {}),
      ...(found.has('module') ? { missingModules: found.get('module') ?? [] } : {}),
      addresses: pairs('address').map(([name, cidr]) => ({ interface: name, cidr })),
      ...(found.has('leased') ? { leased: found.get('leased') ?? [] } : {}),
      routes: pairs('route').map(([destination, name]) => ({ destination, interface: name })),
      // No `address` line means that the machine lacks the program `ip`, so its default routes are unknown.
      ...(found.has('address') ? { defaultRoutes: found.get('default') ?? [] } : {}),
      cniFiles: found.get('cni') ?? [],
      kubeletArguments: pairs('kubelet').map(([file, text]) => ({ file, text })),
      ...(found.has('kubeadm') ? { kubeadmArguments: pairs('kubeadm').map(([file, text]) => ({ file, text })) } : {}),
      resolvers: pairs('resolver').map(([file, address]) => ({ file, address })),
      proxies: pairs('proxy').map(([file, name]) => ({ file, name })),
      bootSysctls: (found.get('sysctl') ?? []).map((line) => {
        const [file = '', name = '', ...value] = line.split('|');
        return { file, name: name.replaceAll('/', '.'), value: value.join('|').replaceAll(/\s+/g, ' ') };
      }),
      noProxy: (found.get('noproxy') ?? []).join(','),
      ...(proxied === undefined ? {} : { kubeletProxy: { file: proxied, noProxy: exempt } }),
      ...(found.has('firewalld') ? { firewalldTrusts: found.get('trusted') ?? [] } : {}),
      ...(found.has('selinux') ? { selinux: 'enforcing' } : {}),
    };
  },
});
