import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LONGEST_GRACE_SECONDS, leavePodNetwork } from './leave-pod-network.ts';

interface Container {
  signal?: string;
  grace?: number;
  /** The second in which the container ends by itself. By default only SIGKILL ends it. */
  endsAt?: number;
}

/** Stands for the machine. A container's pid is its id, and the file `ID.ends` has the second of its end. Only `sleep` moves the clock. */
const MACHINE = `
now=0
sleep() { now=$((now + $1)); echo "$now.00 0" >uptime; }
readlink() {
  id=\${1#/proc/}; id=\${id%%/*}
  [ "$id" != 1 ] || { echo host; return; }
  read -r ends <"$id.ends" && [ "$now" -lt "$ends" ] && echo pod
}
ctr() {
  shift 4
  case "$*" in
    'tasks ls') echo 'TASK PID STATUS'; for file in *.ends; do echo "\${file%.*} \${file%.*} RUNNING"; done ;;
    'containers info '*) cat "$3.info" ;;
    'tasks kill -s SIGUNKNOWN '*) return 1 ;;
    'tasks kill -s '*) echo "$5 $4" >>signals ;;
    'tasks kill -a -s KILL '*) echo "$6 KILL at $now" >>signals; echo 0 >"$6.ends" ;;
  esac
}
`;

/** Returns what `ctr containers info` prints for a pod's container. */
function infoOf({ signal = '', grace }: Container): string {
  const annotations = { 'io.kubernetes.pod.terminationGracePeriod': grace?.toString() };
  const envs = [{ key: 'TEXT', value: '"io.kubernetes.pod.terminationGracePeriod":"1"' }];
  const metadata = { Version: 'v1', Metadata: { Config: { annotations, envs }, StopSignal: signal } };
  const any = (value: unknown) => ({ type_url: 'type', value: btoa(JSON.stringify(value)) });
  const info = { Runtime: { Options: any({}) }, Extensions: { 'io.cri-containerd.container.metadata': any(metadata) } };
  return JSON.stringify(info, null, 4);
}

function signalsFor(containers: Readonly<Record<string, Container>>): readonly string[] {
  const cwd = mkdtempSync(join(tmpdir(), 'leave-pod-network-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const [id, container] of Object.entries(containers)) {
    writeFileSync(join(cwd, `${id}.ends`), `${container.endsAt ?? 1e6}\n`);
    writeFileSync(join(cwd, `${id}.info`), infoOf(container));
  }
  const [, , text = '', ...args] = leavePodNetwork('none.sock', 'none', false).argv;
  const here = MACHINE + text.replaceAll('/proc/uptime', 'uptime');
  expect(spawnSync('sh', ['-c', here, ...args], { cwd, encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
  return readFileSync(join(cwd, 'signals'), 'utf8').trim().split('\n');
}

// The script pauses for 3 s first, and notices a deadline in the second after it.
const killedAfter = (grace: number): string => `KILL at ${3 + grace + 1}`;

it('gives each container its stop signal and its grace period', () => {
  const database = { signal: 'SIGINT', grace: 120, endsAt: 100 };
  expect(signalsFor({ database, odd: { signal: 'SIGUNKNOWN', grace: 5 }, web: { grace: 30, endsAt: 5 } })).toEqual([
    'database SIGINT',
    'odd TERM',
    'web TERM',
    'odd KILL at 100',
  ]);
});

it.each([
  [0, 2],
  [undefined, 30],
  [45, 45],
  [3600, LONGEST_GRACE_SECONDS],
])('kills a container with a grace period of %s after %s s', (grace, given) => {
  expect(signalsFor({ app: grace === undefined ? {} : { grace } })).toEqual(['app TERM', `app ${killedAfter(given)}`]);
});
