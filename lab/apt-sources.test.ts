import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { chooseMirror, debianMirror, ensureKeyring, proxyEnvironment } from './apt-sources.ts';
import { attempt } from './command.ts';
import { installPackages } from './prerequisites.ts';

vi.mock('./command.ts');
vi.mock('./prerequisites.ts', () => ({ isProgram: () => true, installPackages: vi.fn() }));

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-apt-'));
  vi.stubEnv('KEELSON_DEBIAN_MIRROR', undefined);
});
afterEach(() => {
  vi.resetAllMocks();
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

function put(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

describe('debianMirror', () => {
  async function mirrorWith(targets: string, script = 'DEF_MIRROR="http://default.test/debian"'): Promise<string> {
    const answers: Record<string, string> = { 'apt-get': targets, sh: put('debootstrap', `#!/bin/sh\n${script}\n`) };
    vi.mocked(attempt).mockImplementation(async ([program]) => ({
      code: 0,
      stdout: `${answers[program] ?? ''}\n`,
      stderr: '',
    }));
    return (await debianMirror('bookworm')).uri;
  }

  it('takes the whole mirror with the first priority from a list', async () => {
    const mirrors = [
      '# http://a.test',
      'http://b.test',
      'http://c.test\tpriority:1 type:index',
      'http://d.test\tpriority:2',
    ];
    const list = put('debian.list', mirrors.join('\n'));
    expect(await mirrorWith(`mirror+file:${list}/ Debian bookworm main`)).toBe('http://d.test');
  });

  it.each([
    ['on Ubuntu', 'https://other.test/ubuntu/ Ubuntu noble main'],
    ['without package lists', ''],
    ['when the list of mirrors is missing', 'mirror+file:/missing.list/ Debian bookworm main'],
  ])("takes debootstrap's default %s", async (_where, targets) => {
    expect(await mirrorWith(targets)).toBe('http://default.test/debian');
  });

  it('needs KEELSON_DEBIAN_MIRROR when debootstrap has no default either', async () => {
    await expect(mirrorWith('', '')).rejects.toMatchObject({ code: 'lab-no-debian-mirror' });
    vi.stubEnv('KEELSON_DEBIAN_MIRROR', 'http://named.test');
    expect(await mirrorWith('', '')).toBe('http://named.test');
  });
});

describe('ensureKeyring', () => {
  const ensure = () => ensureKeyring(() => {}, join(folder, 'keyring'));

  it('installs a missing keyring once', async () => {
    vi.mocked(installPackages).mockImplementation(async () => void put('keyring', ''));
    await ensure();
    expect(await ensure()).toBe(join(folder, 'keyring'));
    expect(installPackages).toHaveBeenCalledExactlyOnceWith(['debian-archive-keyring'], expect.any(Function));
  });

  it('refuses to go on without one', async () => {
    await expect(ensure()).rejects.toMatchObject({ code: 'lab-no-debian-keyring' });
  });
});

describe('chooseMirror', () => {
  it('takes the mirror of the suite, not the one of its updates or security fixes', () => {
    const targets = [
      'http://mirror.test/debian-security/ Debian bookworm-security main',
      'http://mirror.test/debian/ Debian bookworm-updates main',
      'http://mirror.test/debian/ Debian bookworm main',
      'https://other.test/ubuntu/ Ubuntu jammy main',
    ].join('\n');
    expect(chooseMirror(targets, 'bookworm')).toBe('http://mirror.test/debian/');
  });

  it('takes the mirror of another Debian where the suite is not configured', () => {
    expect(chooseMirror('http://mirror.test/debian/ Debian trixie main\n', 'bookworm')).toBe(
      'http://mirror.test/debian/',
    );
  });

  it('finds none where apt knows no Debian', () => {
    expect(chooseMirror('https://other.test/ubuntu/ Ubuntu jammy main\n', 'bookworm')).toBeUndefined();
    expect(chooseMirror('', 'bookworm')).toBeUndefined();
  });
});

describe('proxyEnvironment', () => {
  it("hands apt's proxies on", () => {
    const settings = 'Acquire "";\nAcquire::http::Proxy "http://proxy.test:3128";\nAcquire::https::proxy "DIRECT";\n';
    expect(proxyEnvironment(settings)).toEqual({ http_proxy: 'http://proxy.test:3128' });
  });

  it('sets nothing without one', () => {
    expect(proxyEnvironment('Acquire "";\n')).toEqual({});
  });
});
