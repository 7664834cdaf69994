import { describe, expect, it } from 'vitest';
import type { KubeProxyFact } from '../../../facts/types.ts';
import { OPERATOR } from '../../../model/ids.ts';
import { openVault } from '../../../testing/views/scene.ts';
import { nodesView, stackedConfig } from '../../../testing/views/stacked.ts';
import { kubeProxyConfig } from './kube-proxy-config.ts';

const step = kubeProxyConfig.bind({}, OPERATOR);
const good: KubeProxyFact = { config: 'mode: ""\n', changed: '', rolled: '', runs: '' };

function verdict(kubeProxy: KubeProxyFact | null, wanted: object = {}): unknown {
  const config = stackedConfig({ source: 'preinstalled' });
  const view = nodesView(
    { ...config, spec: { ...config.spec, kubeProxy: { ...wanted } } },
    {
      vault: openVault('handed-over', { inventory: { settings: {} } }),
      kube: { cluster: { kubeProxy } },
    },
  );
  const check = step.judge(view);
  return check.is === 'needed' ? check.changes.map(({ summary }) => summary) : check.is;
}

const WAITS = 'set minReadySeconds of DaemonSet kube-system/kube-proxy to 5';
const RESTART = 'restart kube-proxy on every node, one after the other';

describe('kube-proxy', () => {
  it.each<[string, KubeProxyFact | null, object, unknown]>([
    ['is as wanted', good, {}, 'satisfied'],
    ['gets another setting', good, { mode: 'nftables' }, ['change ConfigMap kube-system/kube-proxy', WAITS, RESTART]],
    ['was told, and not started again', { ...good, changed: 'sha256:a' }, {}, [WAITS, RESTART]],
    [
      'was told and started again, and has not been seen to run',
      { ...good, changed: 'sha256:a', rolled: 'sha256:a' },
      {},
      ['check that kube-proxy runs with these settings on every node'],
    ],
    ['runs so', { ...good, changed: 'sha256:a', rolled: 'sha256:a', runs: 'sha256:a' }, {}, 'satisfied'],
    ['is somebody else’s', null, { mode: 'nftables' }, 'satisfied'],
  ])('%s', (_what, fact, wanted, expected) => expect(verdict(fact, wanted)).toEqual(expected));
});
