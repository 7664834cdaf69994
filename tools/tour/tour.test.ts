import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { recorder } from '../../src/cli/io.ts';
import { run } from '../../src/cli/testing/run.ts';
import { firstFile, INIT } from './first-file.ts';
import { tour } from './tour.ts';

it('tells its story briefly, without the permission to write a file or to start a program', () => {
  const argv = ['--permission', '--allow-fs-read=*', join(import.meta.dirname, '../tour.ts')];
  const { status, stdout, stderr } = spawnSync(process.execPath, argv, { encoding: 'utf8', env: {}, timeout: 150_000 });
  expect(status, stderr).toBe(0);
  const [opening, file, plan, killed, resumed, health, again] = stdout.split(/^\[simulation \d\/6\]/m);
  expect(opening).toContain('SIMULATION');
  expect(file).toContain(firstFile());
  expect(plan).toMatch(/\d+ steps on 4 machines/);
  expect(killed).toContain('create the first control plane');
  expect(resumed).toContain('took over the lock');
  expect(resumed).toContain('join the control plane cp-1');
  expect(resumed).not.toContain('create the first control plane');
  expect(resumed).toMatch(/Another plan may follow .*plans what is left\.\nThe new plan has no steps\./s);
  expect(health).toContain('3 of 3 voters healthy');
  expect(again).toContain('nothing to do');
  expect(stdout.split('\n').length).toBeLessThan(320);
});

it('shows the file that its init command writes', async () => {
  // The test hides ssh, so that the ssh_config of this computer does not count.
  vi.stubEnv('PATH', import.meta.dirname);
  onTestFinished(() => void vi.unstubAllEnvs());
  const { out } = await run([...INIT.split(' '), '-f', '-']);
  expect(out.replace(/^# yaml-language-server.*\n/, '')).toBe(firstFile());
});

it('closes the live view of the killed run before the story goes on', async () => {
  const output = recorder(100, true);
  // A timer draws the view, and a fast computer could end the run before its first frame.
  const pause = async () => {
    if (output.text().includes('$ keelson apply'))
      await vi.waitFor(() => expect(output.text()).toContain('\u001b[?25l'), { timeout: 30_000 });
  };
  await tour({ output, env: {}, pause });
  const [before = ''] = output.text().split('Killed, as by');
  const [hidden, shown] = [before.lastIndexOf('\u001b[?25l'), before.lastIndexOf('\u001b[?25h')];
  expect(hidden).toBeGreaterThan(0);
  expect(shown).toBeGreaterThan(hidden);
});
