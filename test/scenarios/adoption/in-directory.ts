import { spawnSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import type { Seen } from '../../../src/facts/survey/cluster.ts';
import type { SeenMachine } from '../../../src/facts/survey/types.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { ReadHost } from '../../../src/ports/host.ts';

/** Returns a machine whose files are below `root`. The real script of `whole-files` reads them. */
export function machineInDirectory(
  root: string,
  name: string,
  files: Readonly<Record<string, string | Buffer>>,
  seen: Partial<SeenMachine> = {},
): { machine: Seen; host: ReadHost } {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(root + path), { recursive: true });
    writeFileSync(root + path, content, { mode: 0o640 });
  }
  const manifests = new Map(
    Object.entries(files).flatMap(([path, text]) => (path.includes('/manifests/') ? [[path, String(text)]] : [])),
  );
  const withoutRoot = (field: string): string => {
    const path = Buffer.from(field, 'base64').toString();
    return path.startsWith(root) ? Buffer.from(path.slice(root.length)).toString('base64') : field;
  };
  const id = hostId(name);
  const runAll: ReadHost['runAll'] = async (commands) =>
    commands.map(({ argv: [program, ...args] }) => {
      const inside = args.map((word) => (word.startsWith('/') ? root + word : word));
      const { status, stdout, stderr } = spawnSync(program, inside, { encoding: 'utf8', maxBuffer: 2 ** 25 });
      return { exitCode: status ?? 1, stdout: stdout.replace(/[^|\n]+/g, withoutRoot), stderr };
    });
  const value = { manifests, certificates: new Map(), etcd: null, etcdClusterId: null, ...seen } as SeenMachine;
  return { machine: { id, address: '192.0.2.10', role: 'control-plane', seen: value }, host: { id, runAll } };
}

/** Returns the manifest of a static pod. `mounts` maps paths in the container to paths on the machine. */
export function staticPod(name: string, flags: readonly string[], mounts: Readonly<Record<string, string>>): string {
  const volumes = Object.entries(mounts).map(([mountPath, path], n) => ({ name: `v${n}`, mountPath, path }));
  const volumeMounts = volumes.map(({ name, mountPath }) => ({ name, mountPath }));
  return JSON.stringify({
    metadata: { name },
    spec: {
      containers: [{ name, image: `registry.k8s.io/${name}:v1.28.2`, command: [name, ...flags], volumeMounts }],
      volumes: volumes.map(({ name, path }) => ({ name, hostPath: { path } })),
    },
  });
}
