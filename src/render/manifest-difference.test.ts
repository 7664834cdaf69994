import { describe, expect, it } from 'vitest';
import { sameCommand, sameManifest } from './manifest-difference.ts';

const RENDERED = `apiVersion: v1
kind: Pod
metadata:
  creationTimestamp: null
  name: kube-apiserver
spec:
  containers:
  - command:
    - kube-apiserver
    - --allow-privileged=true
    - --etcd-servers=https://a:2379,https://b:2379
    - --service-account-issuer=https://new
    - --service-account-issuer=https://old
    - --v=2
    name: kube-apiserver
    resources:
      requests:
        cpu: "1"
    volumeMounts:
    - mountPath: /a
      name: a
      readOnly: true
    - mountPath: /b
      name: b
  volumes:
  - hostPath:
      path: /a
    name: a
  - hostPath:
      path: /b
    name: b
status: {}
`;

const EDITED = `# Edited after the audit.
kind: Pod
apiVersion: "v1"
metadata: { name: kube-apiserver, annotations: {} }
spec:
  volumes:
    - { name: b, hostPath: { path: /b, type: "" } }
    - { name: a, hostPath: { path: '/a' } }
  containers:
    - name: kube-apiserver
      command: [kube-apiserver, -v, "2", --allow-privileged]
      args:
        - --service-account-issuer
        - https://new
        # - --profiling=false
        - "--etcd-servers=https://b:2379,https://a:2379"
        - --service-account-issuer=https://old
      resources: { requests: { cpu: 1 } }
      volumeMounts:
        - { name: b, mountPath: /b, readOnly: false }
        - { name: a, mountPath: /a, readOnly: true }
`.replaceAll('\n', '\r\n');

describe('Same settings, other text', () => {
  it('is the same manifest', () => {
    expect(sameManifest(RENDERED, EDITED)).toBe(true);
  });

  it.each([
    ['another value', '--v=2', '--v=3'],
    ['a further flag', '--v=2', '--v=2\n    - --profiling=false'],
    ['another signing issuer', /new(\n.*)old/, 'old$1new'],
    ['a writable mount', 'readOnly: true', 'readOnly: false'],
    ['another host path', 'path: /b', 'path: /c'],
    ['a field that is true by default', '  volumes:', '  enableServiceLinks: false\n  volumes:'],
    ['broken YAML', 'kind: Pod', 'kind: ['],
  ])('differs with %s', (_what, from, to) => {
    expect(sameManifest(RENDERED, RENDERED.replace(from, to))).toBe(false);
  });

  it('keeps the order of another container’s arguments', () => {
    const pod = (args: string) => `spec: { containers: [{ name: copy, command: [cp, ${args}] }] }`;
    expect(sameManifest(pod('--a, x, --b, y'), pod('--b, y, --a, x'))).toBe(false);
  });

  it('does not join a boolean flag with the next word, with which the component exits', () => {
    expect(sameCommand(['kube-scheduler', '--profiling', 'false'], ['kube-scheduler', '--profiling=false'])).toBe(
      false,
    );
    expect(sameCommand(['etcd', '-name', 'a'], ['etcd', '--name=a'])).toBe(true);
    expect(sameCommand(['etcd'], ['kube-scheduler'])).toBe(false);
  });
});
