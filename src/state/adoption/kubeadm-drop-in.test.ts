import { expect, it } from 'vitest';
import { kubeadmDropIn } from '../../render/systemd.ts';
import { addedSettings } from './kubeadm-drop-in.ts';

const packaged = (file?: string) => kubeadmDropIn('/usr/bin/kubelet', file).replace(/.*/, '# A note');

it.each([undefined, '/etc/sysconfig/kubelet'])('finds nothing in a package’s drop-in that reads %s', (file) => {
  expect(addedSettings(packaged(file))).toBe('');
});

it.each([
  ['Environment="KUBELET_EXTRA_ARGS=--v=2 --max-pods=9" "A=b \\" c" D=e', 'Environment="A=b \\" c" D=e'],
  ['Environment=A=b \\\n# why\n  C=d', 'Environment=A=b C=d'],
  ['ExecStart=/bin/kubelet \\\n  --v=2\nExecStartPre=/sbin/swapoff -a', 'ExecStartPre=/sbin/swapoff -a'],
  ['EnvironmentFile=-/etc/environment', 'EnvironmentFile=-/etc/environment'],
  ['[Unit]\r\nAfter=data.mount\r', '[Unit]\nAfter=data.mount'],
])('keeps the settings of %j', (added, kept) => {
  expect(addedSettings(`${packaged()}${added}\n`)).toBe(`[Service]\n${kept}\n`);
});
