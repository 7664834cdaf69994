import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { paths } from '../../desired/paths.ts';
import { readContainerdConfig } from '../../facts/containerd-config.ts';
import { hostId } from '../../model/ids.ts';
import { packagedContainerdConfig } from '../../render/containerd-config.ts';
import { filesFact } from '../../testing/views/facts.ts';
import { CLUSTER_HOSTS, STACKED } from '../../testing/views/nodes.ts';
import { openVault, scene } from '../../testing/views/scene.ts';
import { imageRegistries } from './image-registries.ts';

const on = hostId('worker-0');
const dump = (version: string): string =>
  readFileSync(new URL(`../../../test/containerd/default-${version}.toml`, import.meta.url), 'utf8');
const naming = (folders: string, text = dump('2.4')): string =>
  text.replace(/config_path = (''|"")/, `config_path = '${folders}'`);
const ONE = paths.registryFolder;
const TWO = `${ONE}:/etc/docker/certs.d`;
const PACKAGES = { source: 'packages', repository: { url: 'https://packages.example/', signingKey: '' } } as const;

/** Judges a worker whose containerd shows this configuration. `file` is its config.toml. */
function judged(shown: string, file?: string): string {
  const config = readContainerdConfig(shown);
  if (config === null) throw new Error('no TOML');
  const { view } = scene({
    hosts: CLUSTER_HOSTS,
    spec: `${STACKED}\n  registries: [{ name: "*", mirrors: ["https://mirror.example.com"] }]`,
    software: PACKAGES,
    vault: openVault('handed-over'),
    facts: {
      [on]: {
        runtime: { is: 'containerd', ...config },
        files: filesFact(file === undefined ? {} : { [paths.containerdConfig]: file }),
      },
    },
  });
  const check = imageRegistries.bind({}, on).judge(view);
  return check.is === 'blocked' ? check.finding.code : check.is;
}

const THEIRS = 'root = "/data/containerd"\n';
const discarding = dump('2.4').replace('discard_unpacked_layers = false', 'discard_unpacked_layers = true');

it.each([
  ['2.4 with its default', dump('2.4'), 'registry.unheard'],
  ['2.4 with two folders', naming(TWO), 'registry.unheard'],
  ['2.4 with another directory', naming('/etc/docker/certs.d'), 'registry.unheard'],
  ['2.4 with the one directory', naming(ONE), 'needed'],
  ['2.4 with its default, when it pulls without the transfer service', discarding, 'needed'],
  ['1.7 with two folders', naming(TWO, dump('1.7')), 'needed'],
])('somebody’s own containerd %s', (_name, shown, outcome) => {
  expect(judged(shown, THEIRS)).toBe(outcome);
});

it('accepts a containerd whose configuration keelson is about to write', () => {
  expect(judged(dump('2.4'))).toBe('needed');
});

it('sees a drop-in that overrules keelson’s configuration', () => {
  const ours = packagedContainerdConfig({ cgroupDriver: 'systemd', mayLowerOomScore: true });
  expect(judged(naming(TWO), ours)).toBe('registry.unheard');
});
