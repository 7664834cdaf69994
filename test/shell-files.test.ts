import { spawnSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describe, expect, it } from 'vitest';
import { TAG_WITH_ETCDUTL } from '../src/model/restore-tool.ts';
import { shellFile } from '../src/model/shell-file.ts';
import { BEFORE_RESTORE, INSTEAD_OF, RESTORED } from '../src/ports/commands/etcd/restore.ts';
import { ISSUED } from '../src/ports/commands/kubeadm/kubeadm.ts';
import { DNF_REPOSITORY } from '../src/ports/commands/software/dnf.ts';
import { PROXY_VARIABLES } from '../src/ports/commands/software/proxy.ts';

// shellcheck reads the files themselves (npm run shellcheck). These cases are about what machines get, and about files that nobody needs any more.

const root = join(import.meta.dirname, '..');
const scripts = globSync('src/**/*.sh', { cwd: root }).sort();
const sent = (script: string): string =>
  shellFile(pathToFileURL(join(root, script)).href, `./${script.split('/').at(-1)}`);

/** The files that a file names in its own way. */
function namedIn(file: string, pattern: RegExp): string[] {
  const text = readFileSync(join(root, file), 'utf8');
  return [...text.matchAll(pattern)].map(([, path = '']) => relative(root, join(root, dirname(file), path)));
}

describe('shell files', () => {
  it('are each sent by a module, or taken in by another script', () => {
    const modules = globSync('src/**/*.ts', { cwd: root, exclude: ['**/*.test.ts'] });
    const named = new Set([
      ...modules.flatMap((file) => namedIn(file, /hellFile\(\s*import\.meta\.url,\s*'([^']+)'/g)),
      ...scripts.flatMap((file) => namedIn(file, /^\s*\. (\.\S+)$/gm)),
    ]);
    expect(scripts.length).toBeGreaterThan(50);
    expect(scripts.filter((script) => !named.has(script))).toEqual([]);
    expect([...named].filter((script) => !scripts.includes(script))).toEqual([]);
  });

  it('are whole scripts when they have lost their comments and their indentation', () => {
    const broken = scripts.flatMap((script) => {
      const isOfBash = readFileSync(join(root, script), 'utf8').startsWith('#!/bin/bash');
      const { stderr } = spawnSync(isOfBash ? 'bash' : 'sh', ['-n'], { input: sent(script), encoding: 'utf8' });
      return stderr === '' ? [] : [`${script}: ${stderr}`];
    });
    expect(broken).toEqual([]);
  });

  // The scripts of timers keep `sync FILE`, which is durable with any tools. Their text is on machines, so a change would be a step in every cluster's plan.
  it.each([
    [
      'the wording of an error',
      /No such (file|process)|Not a directory|Permission denied|File exists|No space left/i,
      [],
    ],
    ['what `sync FILE` flushes', /\bsync +(?!-f )["$/{-]/, ['flush.sh', 'backup-folder.sh', 'upkeep-certificates.sh']],
    ['how many writes a `printf` makes', /\/dev\/udp\/.*printf [^|]*>&/, []],
    ['the exit code of `timeout` after a signal', /(-eq|-ne|=) 143\b/, []],
  ])('do not rely on %s, in which GNU’s tools and uutils differ', (_what, habit, allowed) => {
    const code = (script: string): string => readFileSync(join(root, script), 'utf8').replace(/^\s*#.*/gm, '');
    expect(scripts.filter((script) => habit.test(code(script))).map((script) => basename(script))).toEqual(allowed);
  });

  it('take in `flush` where they call it', () => {
    const calling = scripts.filter((script) => /\bflush "/.test(sent(script)));
    expect(calling.filter((script) => !/^flush\(\)/m.test(sent(script)))).toEqual([]);
  });

  it.each([
    [BEFORE_RESTORE, ['reset/clear-data', 'etcd/put-aside', 'lib/newest-aside']],
    [RESTORED, ['etcd/put-aside', 'etcd/put-back', 'etcd/restore-member']],
    [INSTEAD_OF, ['etcd/put-aside', 'etcd/restore-member', 'etcd/wake-survivor']],
    [PROXY_VARIABLES, ['lib/proxy']],
    [ISSUED, ['kubeadm/kubeadm-certificates']],
    [`${DNF_REPOSITORY}.excludepkgs`, ['software/dnf']],
  ])('have the name %s as modules have it', (name, files) => {
    for (const file of files) expect(sent(`src/ports/commands/${file}.sh`)).toContain(name);
  });

  it('name the same further image of etcd as modules do', () => {
    expect(sent('src/render/jobs/backup-job.sh')).toContain(`:${TAG_WITH_ETCDUTL}`);
  });
});
