import { expect, it } from 'vitest';
import { readArguments, withWords } from './arguments.ts';

it('reads numbers, flags and words', () => {
  expect(readArguments(['--planted', '600', 'journal', '--jobs', '3'])).toEqual({
    planted: 600,
    jobs: 3,
    words: ['journal'],
  });
  expect(readArguments(['--life', '--seeds', '5', '--from', '9'])).toMatchObject({ life: true, seeds: 5, from: 9 });
  expect(readArguments(['-h'])).toMatchObject({ help: true });
});

it.each([
  ['7', 'needs --planted or --seed'],
  ['--seed 7 --seeds 3', '--seed does not go together with --seeds'],
  ['--planted 2 --etcd-cluster', '--planted does not go together with --etcd-cluster'],
  ['--life --etcd-cluster', '--life does not go together with --etcd-cluster'],
  ['--seed 99999999999999999999', 'it must be a whole number'],
  ['--sedes 3', 'Unknown option'],
])('refuses %s', (line, said) => {
  expect(() => readArguments(line.split(' '))).toThrow(said);
});

it('words choose a fault in any order and any case, and with a plain apostrophe', () => {
  const names = ['kubeadm’s own manifests stay', 'GitOps can start members'];
  expect(withWords(names, ["manifests KUBEADM's"])).toEqual([names[0]]);
  expect(withWords(names, ['gitops', 'stay'])).toEqual([]);
});
