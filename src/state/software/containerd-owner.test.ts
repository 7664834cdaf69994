import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { containerdConfig as labsOwn } from '../../../lab/kubernetes-units.ts';
import { packagedContainerdConfig } from '../../render/containerd-config.ts';
import { isSomebodysConfig } from './containerd-owner.ts';

const folder = new URL('../../../test/containerd/', import.meta.url);
const recorded = (name: string): string => readFileSync(new URL(name, folder), 'utf8');
const edited = (name: string, from: string, to: string): string => {
  const text = recorded(name);
  expect(text).toContain(from);
  return text.replace(from, to);
};

describe('a configuration of containerd that nobody has set anything in', () => {
  it.each(readdirSync(folder))('%s, as a package or containerd itself writes it', (name) => {
    expect(isSomebodysConfig(recorded(name))).toBe(false);
  });

  it.each([
    ['none', undefined],
    ['an empty one', ''],
    ['comments', '# See containerd-config.toml(5) for documentation.\nversion = 2\n'],
    ['keelson’s', packagedContainerdConfig({ cgroupDriver: 'cgroupfs', mayLowerOomScore: true })],
    ['what keelson would write', labsOwn(undefined)],
    [
      'Debian’s, with the directory of mirrors that keelson’s names as well',
      `${recorded('debian.toml')}[plugins."io.containerd.grpc.v1.cri".registry]\nconfig_path = "/etc/containerd/certs.d"\n`,
    ],
    [
      'the defaults with the registries of 2.2',
      edited('default-2.1.toml', "config_path = ''", "config_path = '/etc/containerd/certs.d:/etc/docker/certs.d'"),
    ],
    ['Debian’s in one line', 'plugins."io.containerd.grpc.v1.cri".cni = { bin_dir = "/usr/lib/cni" }'],
  ])('%s', (_what, text) => {
    expect(isSomebodysConfig(text)).toBe(false);
  });

  it.each(readdirSync(folder).filter((name) => name.startsWith('default-')))(
    '%s, with the cgroup driver that the pages of Kubernetes name',
    (name) => {
      expect(isSomebodysConfig(edited(name, 'SystemdCgroup = false', 'SystemdCgroup = true'))).toBe(false);
    },
  );
});

describe('a configuration of containerd that is somebody’s own', () => {
  const cri = 'plugins."io.containerd.grpc.v1.cri"';
  it.each([
    ['a mirror', `version = 2\n[${cri}.registry.mirrors."docker.io"]\nendpoint = ["https://mirror.example"]\n`],
    ['a mirror in Debian’s', `${recorded('debian.toml')}[${cri}.registry]\nconfig_path = "/srv/certs.d"\n`],
    ['another directory of plug-ins', edited('debian.toml', '/usr/lib/cni', '/srv/cni')],
    ['another root in Docker’s', `${recorded('docker.toml')}root = "/data/containerd"\n`],
    ['another root', edited('default-1.7.toml', '"/var/lib/containerd"', '"/data/containerd"')],
    ['a sandbox image', edited('default-1.6.toml', 'registry.k8s.io/pause:3.6', 'registry.example/pause:3.6')],
    ['a proxy plug-in', `${recorded('default-2.1.toml')}\n[proxy_plugins.stargz]\ntype = "snapshot"\n`],
    ['a setting that is turned off', edited('default-2.1.toml', 'enable_cdi = true', 'enable_cdi = false')],
    ['NRI turned on', edited('default-1.7.toml', 'disable = true', 'disable = false')],
    [
      'a runtime for graphics cards',
      `version = 2\n[${cri}.containerd.runtimes.nvidia.options]\nBinaryName = "/usr/bin/nvidia-container-runtime"\n`,
    ],
    ['the cgroup driver alone', `version = 2\n[${cri}.containerd.runtimes.runc.options]\nSystemdCgroup = false\n`],
    ['what is no TOML', 'version = = 2\n'],
  ])('%s', (_what, text) => {
    expect(isSomebodysConfig(text)).toBe(true);
  });
});
