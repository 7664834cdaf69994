import { expect, it } from 'vitest';
import { causeIn, complaintOf, failsToStart } from './component-cause.ts';
import { nodeLogsIn } from './node-logs.ts';

// The output of etcd 3.6.8, with a part of the usage that follows.
it.each([
  ['flag provided but not defined: -snapshot-cout', 'flag provided but not defined: -snapshot-cout'],
  [
    'invalid value "x" for flag -snapshot-count: parse error',
    'invalid value "x" for flag -snapshot-count: parse error',
  ],
  [
    '{"level":"warn","caller":"etcdmain/etcd.go:66","msg":"failed to verify flags","error":"--election-timeout[1ms] should be at least as 5 times as --heartbeat-interval[5000ms]"}',
    'failed to verify flags: --election-timeout[1ms] should be at least as 5 times as --heartbeat-interval[5000ms]',
  ],
])('an etcd that ends is explained by its own words: %s', (line, said) => {
  const usage = line.startsWith('{') ? [] : ['Usage:', '  etcd [flags]', "    --name 'default'"];
  const log = [line, ...usage].map((text) => `log|etcd|2|2026-01-01T00:00:00Z stderr F ${text}\n`).join('');
  expect(causeIn(nodeLogsIn(`${log}kubelet-is|active\n`), 'etcd-0', '', ['etcd'])).toEqual({
    message: `etcd on etcd-0 exits as soon as it starts: ${said}`,
    action: expect.stringContaining('spec.etcd'),
  });
});

// The output of kube-apiserver 1.36.3 with the feature gate AllAlpha: it runs, and never gets ready.
it.each([
  [
    'updater.go:140] retry 0, failed to update storage version for events.core: the server could not find the requested resource',
    'retry 0, failed to update storage version for events.core: the server could not find the requested resource',
  ],
  [
    'reflector.go:227] "Failed to watch" err="failed to list *v1alpha2.PodGroup: not found" logger="UnhandledError"',
    'failed to list *v1alpha2.PodGroup: not found',
  ],
])('a component that runs and is not ready complains in its log: %s', (line, said) => {
  const lines = [`E1223 05:41:18.101372       1 ${line}`, 'I1223 05:41:19.000000       1 controller.go:1] working'];
  const log = lines.map((text) => `log|kube-apiserver|0|2026-01-01T00:00:00Z stderr F ${text}\n`).join('');
  expect(complaintOf(nodeLogsIn(`runs|kube-apiserver\n${log}`), 'kube-apiserver')).toBe(said);
});

it('a log without errors has no complaint', () => {
  expect(complaintOf(nodeLogsIn('log|etcd|0|2026-01-01T00:00:00Z stderr F I1223 fine\n'), 'etcd')).toBeNull();
});

it('etcd’s error is plain text, also if its line was cut off in the stack trace', () => {
  const line =
    '{"level":"error","logger":"bbolt","msg":"writing data failed: write /var/lib/etcd/member/snap/db: no space left on device","stacktrace":"go.etcd.io/etcd/ser';
  expect(causeIn(nodeLogsIn(`log|etcd|1|${line}\n`), 'cp-0', '', ['etcd'])?.message).toBe(
    'etcd on cp-0 exits as soon as it starts: writing data failed: write /var/lib/etcd/member/snap/db: no space left on device',
  );
});

it('a manifest that the kubelet cannot read is the cause, not the last line of the container that it has stopped', () => {
  const path = '/etc/kubernetes/manifests/kube-apiserver.yaml';
  const words = nodeLogsIn(`log|kube-apiserver|0|I0102 05:00:00.000000 1 controller.go:1] Shutting down
manifest|E0102 05:00:20.000000 7 file.go:187] "Could not process manifest file" err="${path}: couldn't parse as pod(yaml: line 14: did not find expected key), please check config file" path="${path}"
`);
  expect(causeIn(words, 'cp-0', '', ['kube-apiserver'])?.message).toBe(
    "the kubelet on cp-0 cannot read kube-apiserver.yaml: couldn't parse as pod(yaml: line 14: did not find expected key)",
  );
});

// The log of etcd 3.6 after its fourth ordered restart within ten minutes.
it('an etcd that was told to stop, and waits for the kubelet’s back-off, has not crashed', () => {
  const log = [
    '{"level":"info","caller":"osutil/interrupt_unix.go:65","msg":"received signal; shutting down","signal":"terminated"}',
    '{"level":"error","caller":"embed/etcd.go:912","msg":"setting up serving from embedded etcd failed.","error":"accept tcp 10.78.0.10:2380: use of closed network connection"}',
    '{"level":"info","caller":"embed/etcd.go:428","msg":"closed etcd server","name":"cp-0"}',
  ].map((line) => `log|etcd|3|${line}\n`);
  const backOff =
    'pods|E0104 09:55:44.088216 2027 pod_workers.go:1338] "Error syncing pod, skipping" err="failed to \\"StartContainer\\" for \\"etcd\\" with CrashLoopBackOff: \\"back-off 40s restarting failed container=etcd\\""\n';
  expect(causeIn(nodeLogsIn([...log, backOff].join('')), 'cp-0', '', ['etcd'])).toBeNull();
});

// The messages of kubelet 1.37.3, for an image that lacks the binary.
it('a container that the runtime cannot start is a crash loop, and its back-off does not hide the cause', () => {
  const kubelet = String.raw`pods|E0104 14:01:11.838960   77673 pod_workers.go:1338] "Error syncing pod, skipping" err="failed to \"StartContainer\" for \"kube-apiserver\" with RunContainerError: \"failed to create containerd task: failed to create shim task: OCI runtime create failed: runc create failed: unable to start container process: exec: \\\"kube-apiserver\\\": executable file not found in $PATH\"" pod="kube-system/kube-apiserver-cp-0" podUID="dd4af2c9989e0a8720c30711ef74b94f"
pods|E0104 14:01:21.658325   77673 pod_workers.go:1338] "Error syncing pod, skipping" err="failed to \"StartContainer\" for \"kube-apiserver\" with CrashLoopBackOff: \"back-off 1m20s restarting failed container=kube-apiserver pod=kube-apiserver-cp-0_kube-system(dd4af2c9989e0a8720c30711ef74b94f)\"" pod="kube-system/kube-apiserver-cp-0" podUID="dd4af2c9989e0a8720c30711ef74b94f"
`;
  const causeAfter = (text: string) =>
    causeIn(nodeLogsIn(`${text}${kubelet}`), 'cp-0', '', ['kube-apiserver'])?.message;
  const empty = 'silent|kube-apiserver|20\nlog|kube-apiserver|3|\n';
  expect(failsToStart(nodeLogsIn(`${empty}${kubelet}`), 'kube-apiserver', 35_000)).toBe(true);
  for (const logs of [empty, ''])
    expect(causeAfter(logs)).toMatch(
      /^the container kube-apiserver on cp-0 cannot be started \(RunContainerError\): .*executable file not found/,
    );
  expect(causeAfter(`runs|kube-apiserver\nlog|kube-apiserver|4|serving\n${empty}`), 'after a repair').toBeUndefined();
});

it('an etcd that runs and logs nothing is not blamed for the errors of its last shutdown', () => {
  const words = nodeLogsIn('runs|etcd\nlog|etcd|4|\nlog|etcd|3|{"level":"error","msg":"setting up serving failed"}\n');
  expect(causeIn(words, 'etcd-0', '', ['etcd'])).toBeNull();
});

const NOON = Date.parse('2026-01-01T12:00:00Z') / 1000;
const ago = (seconds: number, line: string): string =>
  `${new Date((NOON - seconds) * 1000).toISOString().replace('Z', '123456+00:00')} stderr F ${line}`;

it.each([
  [5, expect.stringContaining('exits as soon as it starts: cannot access data directory')],
  [300, undefined],
])('an earlier exit explains a member only if that has just started: %i s ago', (seconds, message) => {
  const lines = [
    `log|etcd|4|${ago(seconds, '{"level":"info","msg":"Running: "}')}`,
    `log|etcd|3|${ago(400, '{"level":"fatal","msg":"cannot access data directory"}')}`,
    `runs|etcd\nnow|${NOON}`,
  ];
  expect(causeIn(nodeLogsIn(lines.join('\n')), 'cp-0', '', ['etcd'])?.message).toEqual(message);
});

it.each([
  ['{"level":"info","msg":"successfully sent database snapshot to client"}', undefined],
  ['{"level":"fatal","msg":"failed to save Raft hard state"}', expect.stringContaining('failed to save Raft')],
])('the last line of a member that has run for long is quoted only if it is fatal: %s', (last, message) => {
  const lines = [
    `log|etcd|0|${ago(900, '{"level":"info","msg":"Running: "}')}`,
    `log|etcd|0|${ago(30, last)}`,
    `silent|etcd|30\nnow|${NOON}`,
  ];
  expect(causeIn(nodeLogsIn(lines.join('\n')), 'cp-0', '', ['etcd'])?.message).toEqual(message);
});

it.each([
  [20, '1.7s'],
  [500, undefined],
])('only a recent warning of etcd says that its disk is slow: %i s ago', (seconds, took) => {
  const line =
    '{"level":"warn","caller":"wal/wal.go:845","msg":"slow fdatasync","took":"1.79962084s","expected-duration":"1s"}';
  expect(nodeLogsIn(`slow|${ago(seconds, line)}\nnow|${NOON}\n`).slowSync).toBe(took);
});

it.each([
  ['kube-apiserver', '/etc/kubernetes/pki/sa.key', /^Run keelson apply/],
  ['etcd', '/etc/kubernetes/pki/etcd/peer.key', /^Run keelson apply/],
  ['kube-apiserver', '/etc/kubernetes/pki/oidc-ca.crt', /^Correct the path in spec.controlPlane.apiServer.extraArgs/],
] as const)(
  'the advice for a file that %s misses names a field only if one can set it: %s',
  (component, path, advice) => {
    const log = `log|${component}|1|Error: open ${path}: no such file or directory\n`;
    expect(causeIn(nodeLogsIn(log), 'cp-0', '', [component])?.action).toMatch(advice);
  },
);
