import { expect, it } from 'vitest';
import { checksumOf } from './checksum.ts';
import { releasesFor, sourcesOf } from './releases.ts';

// The names are those that the projects give their files. Every project has its own way.

it('the files for a whole cluster are where their projects publish them, each with its checksum', () => {
  const addresses = releasesFor('v1.36.3', 'arm64', 'cluster').map(({ url, checksumUrl }) => [url, checksumUrl]);
  expect(addresses).toEqual(
    [
      ['https://dl.k8s.io/release/v1.36.3/bin/linux/arm64/kubeadm', 'kubeadm.sha256'],
      ['https://dl.k8s.io/release/v1.36.3/bin/linux/arm64/kubelet', 'kubelet.sha256'],
      [
        'https://github.com/containerd/containerd/releases/download/v2.4.4/containerd-static-2.4.4-linux-arm64.tar.gz',
        'containerd-static-2.4.4-linux-arm64.tar.gz.sha256sum',
      ],
      ['https://github.com/opencontainers/runc/releases/download/v1.6.1/runc.arm64', 'runc.sha256sum'],
      [
        'https://github.com/containernetworking/plugins/releases/download/v1.10.0/cni-plugins-linux-arm64-v1.10.0.tgz',
        'cni-plugins-linux-arm64-v1.10.0.tgz.sha256',
      ],
      [
        'https://github.com/FiloSottile/age/releases/download/v1.3.2/age-v1.3.2-linux-arm64.tar.gz',
        'age-v1.3.2-linux-arm64.tar.gz.sha256',
      ],
      ['https://dl.k8s.io/release/v1.36.3/bin/linux/arm64/kubectl', 'kubectl.sha256'],
      [
        'https://github.com/flannel-io/cni-plugin/releases/download/v1.9.1-flannel1/cni-plugin-flannel-linux-arm64-v1.9.1.tgz',
        'cni-plugin-flannel-linux-arm64-v1.9.1.tgz.sha256',
      ],
    ].map(([url = '', checksum = '']) => [url, new URL(checksum, url).href]),
  );
  expect(sourcesOf('v1.36.3').url).toBe('https://dl.k8s.io/release/v1.36.3/kubernetes-src.tar.gz');
});

const [a, b] = ['a'.repeat(64), 'b'.repeat(64)];

it.each([
  ['the digest alone', a],
  ['what sha256sum writes', `${b}  runc.amd64\n${a} *runc.arm64\n`],
  ['names with a directory', `${a}  ./releases/runc.arm64\n`],
  [
    'a signed list',
    `-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA256\n\n${b}  runc.amd64\n${a}  runc.arm64\n-----BEGIN PGP SIGNATURE-----\n\niQ\n`,
  ],
])('a checksum is read from %s', (_what, text) => {
  expect(checksumOf('runc.arm64', text, 'here')).toBe(a);
});

it.each(['', '<html>not found</html>', `${a}  runc.amd64`, `${a}\n${b}\n`, `${a.slice(1)}  runc.arm64`])(
  'no checksum is made up from %j',
  (text) => {
    expect(() => checksumOf('runc.arm64', text, 'here')).toThrow('here has no SHA-256 of runc.arm64');
  },
);
