import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { run } from '../../lab/bundle/command.ts';
import type { Machine } from '../../lab/index.ts';

const PROGRAM = 'github.com/versity/versitygw/cmd/versitygw@v1.8.0';
const PORT = 7070;

export interface S3Account {
  id: string;
  secret: string;
}

let compiled: Promise<Buffer> | undefined;

/** Returns the server's binary. With an empty Go cache, that takes minutes. */
export function compileS3(): Promise<Buffer> {
  compiled ??= compile();
  return compiled;
}

async function compile(): Promise<Buffer> {
  const folder = await mkdtemp(join(tmpdir(), 'keelson-s3-'));
  try {
    await run(['go', 'install', '-ldflags', '-s -w', PROGRAM], {
      env: { ...process.env, GOBIN: folder, GOFLAGS: '-mod=mod', CGO_ENABLED: '0' },
    });
    return await readFile(join(folder, 'versitygw'));
  } finally {
    await rm(folder, { recursive: true });
  }
}

/** Runs an S3 server on a machine, with one bucket. Returns its address. */
export async function serveS3(machine: Machine, bucket: string, { id, secret }: S3Account): Promise<string> {
  await machine.writeFile('/usr/local/bin/versitygw', await compileS3(), 0o755);
  const account = [`--setenv=ROOT_ACCESS_KEY=${id}`, `--setenv=ROOT_SECRET_KEY=${secret}`];
  const serve = ['/usr/local/bin/versitygw', '--port', `:${PORT}`, 'posix', '/srv/s3'];
  await machine.exec(['mkdir', '-p', `/srv/s3/${bucket}`]);
  await machine.exec(['systemd-run', '--unit=s3', ...account, ...serve]);
  return `http://${machine.address}:${PORT}`;
}
