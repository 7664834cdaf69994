import { expect, it } from 'vitest';
import { clusterFlags, forSameCluster, nextCommand } from './next-command.ts';

it.each([
  [{ file: './cluster.yaml' }, 'keelson status'],
  [{ file: '-' }, 'keelson status'],
  [{ file: '/srv/lab.yaml', isUsualFile: true }, 'keelson status'],
  [{ file: '/srv/lab.yaml', vault: '/home/ops/lab' }, 'keelson status -f /srv/lab.yaml --vault /home/ops/lab'],
  [
    { file: './cluster.yaml', vault: "Max's vault", identity: 'id.txt', context: 'lab' },
    `keelson status --vault 'Max'\\''s vault' --identity id.txt --context lab`,
  ],
])('a command for the same cluster as %j', (options, line) => expect(nextCommand(options, 'status')).toBe(line));

it('a text that names a run’s command is for the same cluster', () => {
  const text = 'wait for it to end; if it is permanently lost: keelson unlock 20261121t101500z-3f9a1c, or ask';
  const argv = ['apply', '--vault=/srv/vault', '-f', 'lab.yaml'];
  expect(forSameCluster(text, clusterFlags(argv))).toBe(
    'wait for it to end; if it is permanently lost: keelson unlock 20261121t101500z-3f9a1c -f lab.yaml --vault /srv/vault, or ask',
  );
  expect(forSameCluster(text, clusterFlags(['apply']))).toBe(text);
});
