import { spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { paths } from '../../../src/desired/paths.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { etcdTools, machinePrograms } from '../../backup-stand-ins.ts';
import { memoryFolder } from '../../memory-folder.ts';

/** The directory on which the machines have mounted a file server. */
export const FILE_SERVER = '/mnt/backups';
const LOCK = '/var/lib/keelson/lock';
/** The paths that the scripts name. They are moved below a scratch folder. */
const NAMED = /\/(?:etc\/keelson|var\/lib\/keelson|run\/keelson|etc\/kubernetes|mnt\/backups)/g;
/** The directories in which the scripts read and change files of the machine. */
const FOLDERS = [paths.upkeepFolder, paths.upkeepState, paths.backupFolder, paths.backupState, paths.pkiDirectory];
/** What the scripts leave in their working folders, which nobody reads later. */
const SCRAPS = /^\/var\/lib\/keelson\/(?:upkeep\/[a-z]+\/|backup\/(?:work\/|\.))/;

/** The simulation has no backup server, so these programs fail as they would without one. */
const unreached = '#!/bin/sh\necho "connect: No route to host" >&2\nexit 1\n';
const programs = {
  ...machinePrograms,
  ssh: unreached,
  sftp: unreached,
  curl: unreached,
  sleep: '#!/bin/sh\n',
  // kubeadm drops the chain that follows the API server's certificate. The caller renews the leaf afterwards.
  kubeadm: `#!/bin/sh
case "$2" in
  check-expiration) cat "$STAND/expiration" ;;
  renew) echo "$3" >>"$STAND/renewed" ;;
esac
[ "$2 $3" = 'renew apiserver' ] || exit 0
live=$STAND${paths.pkiDirectory}
pki=$(sed -n 's/^certificatesDir: //p' "$5")
[ -z "$pki" ] || cp "$live/apiserver.key" "$pki/"
sed -i '/^-----END CERTIFICATE-----$/q' "\${pki:-$live}/apiserver.crt"
`,
  // A container gets another id each time that it is ended.
  ctr: `#!/bin/sh
shift 4
case "$*" in
  "images mount "*) ln -s "$STAND/tools/usr" "$4/usr" ;;
  "images unmount "*) rm -f "$4/usr" ;;
  "tasks kill "*) printf x >>"$STAND/container" ;;
  "containers ls "*) cat "$STAND/container"; echo ;;
  "tasks ls") cat "$STAND/container"; echo ' 7 RUNNING' ;;
esac
`,
};

/** One start of a script by its timer, and what the script finds outside of the machine. */
export interface JobStart {
  /** The script's path on the machine, and its arguments. */
  argv: readonly [string, ...string[]];
  /** The true time, in milliseconds since 1970. */
  nowMs: number;
  /** What etcd has under `keelson/backup`; null when the machine's member does not answer. */
  record: string | null;
  /** The names of the files on the file server. */
  onServer: readonly string[];
  /** What `kubeadm certs check-expiration` prints. */
  expiration: string;
  /** Changes the script's text, to plant a fault. */
  mutate: (script: string) => string;
}

export interface JobEnd {
  /** The last line that the script has printed. */
  said: string;
  record: string;
  onServer: readonly string[];
  /** The certificates that the script has asked kubeadm to renew. */
  renewed: readonly string[];
}

/** Runs a real script of a simulated machine in a scratch folder, with stand-ins for the programs that it calls. The machine gets the files that it changes. */
export function runJob(machine: SimMachine, start: JobStart): JobEnd {
  const root = fs.mkdtempSync(join(memoryFolder, 'keelson-life-'));
  try {
    const before = layOut(root, machine, start);
    const [script, ...args] = start.argv;
    const env = {
      PATH: `${root}/bin:/usr/bin:/bin`,
      STAND: root,
      NOW: String(Math.floor((start.nowMs + machine.clockSkewMs) / 1000)),
      FREE_KIB: String(Math.floor(machine.freeBytes / 1024)),
      ...(start.record === null ? { ETCD_IS_DOWN: 'yes' } : {}),
    };
    const { stdout, stderr } = spawnSync(join(root, script), args, { env, encoding: 'utf8' });
    const read = (path: string): string => fs.readFileSync(join(root, path), 'utf8').replaceAll(root, '');
    takeBack(machine, before, new Map(filesIn(root).map((path) => [path, read(path)])), Number(env.NOW));
    return {
      said: `${stdout}${stderr}`.replaceAll(root, '').trim().split('\n').at(-1) ?? '',
      record: read('key').trim(),
      onServer: fs.readdirSync(join(root, FILE_SERVER)).toSorted(),
      renewed: read('renewed').split('\n').slice(0, -1),
    };
  } finally {
    fs.rmSync(root, { recursive: true });
  }
}

/** Writes the machine's files and the stand-ins below `root`. Returns the paths of the machine's files. */
function layOut(root: string, machine: SimMachine, start: JobStart): readonly string[] {
  const put = (path: string, content: string): void => {
    fs.mkdirSync(dirname(join(root, path)), { recursive: true });
    fs.writeFileSync(join(root, path), content, { mode: 0o700 });
  };
  const own = FOLDERS.flatMap((folder) => machine.children(folder)).filter(
    (path) => machine.files.get(path)?.type === 'file',
  );
  for (const path of [...own, paths.manifest]) {
    const text = machine.files.get(path)?.content;
    const moved = /\/(?:job|settings|mounts)$/.test(path) ? text?.replaceAll(NAMED, `${root}$&`) : text;
    if (moved !== undefined) put(path, path === start.argv[0] ? start.mutate(moved) : moved);
  }
  for (const folder of [...FOLDERS, FILE_SERVER]) fs.mkdirSync(join(root, folder), { recursive: true });
  if (machine.holder !== null) {
    put(LOCK, `${machine.holder.run}\n`);
    const since = new Date(machine.holder.since);
    fs.utimesSync(join(root, LOCK), since, since);
  }
  for (const [name, text] of Object.entries(programs)) put(`bin/${name}`, text);
  for (const [name, text] of Object.entries(etcdTools)) put(`tools/usr/local/bin/${name}`, text);
  for (const name of start.onServer) put(`${FILE_SERVER}/${name}`, 'x');
  const state = { key: start.record ?? '', expiration: start.expiration, renewed: '', container: 'x' };
  for (const [name, text] of Object.entries({ ...state, mounted: `${root}${FILE_SERVER}\n` })) put(name, text);
  return own;
}

function filesIn(root: string): readonly string[] {
  return FOLDERS.flatMap((folder) => fs.readdirSync(join(root, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name).slice(root.length))
    .filter((path) => !SCRAPS.test(path) && !path.endsWith('/job'))
    .toSorted();
}

function takeBack(machine: SimMachine, before: readonly string[], after: Map<string, string>, now: number): void {
  for (const path of before) if (!after.has(path) && !path.endsWith('/job')) machine.remove(path);
  for (const [path, content] of after) {
    const old = machine.files.get(path);
    if (old?.content !== content) machine.putFile(path, content, old?.mode ?? '600', now);
  }
}
