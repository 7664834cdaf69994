import { expect, it } from 'vitest';
import { checkKubectl } from './kubectl.ts';

it.each(['--kubeconfig', '--kubeconfig=live.conf', '--context=live', '--server', '-s'])('refuses %s', async (flag) => {
  await expect(checkKubectl(['delete', 'pod', 'web', flag], {})).rejects.toThrow('away from the backup');
});

it('accepts similar flags, and says that kubectl is missing', async () => {
  const args = ['get', 'pods', '-nshop', '--server-print', '--show-labels'];
  await expect(checkKubectl(args, { PATH: import.meta.dirname })).rejects.toThrow('has no kubectl');
});
