import { memoize } from '../model/memoize.ts';
import { CONTAINERD_DROP_INS } from '../render/containerd-config.ts';
import { CRI_PLUGINS, parsedToml } from '../render/containerd-merge.ts';

/**
 * The settings in containerd's configuration that matter for a kubelet. They are read from a file, or from containerd's own output, in any version of the
 * format.
 */
export interface ContainerdConfig {
  /** The version of the format; 1 when the text does not contain it. */
  version: number;
  disablesCri: boolean;
  cgroupDriver: 'systemd' | 'cgroupfs';
  sandboxImage: string;
  restrictsOomScore: boolean;
  /** Directories of CNI plug-ins; empty when the text has no such setting. */
  cniPlugins: readonly string[];
  /** Directories with settings of registries; empty when the text has no such setting. */
  registryFolders: readonly string[];
  /**
   * Whether containerd pulls pods' images through its transfer service. That service misreads a list of registry directories as one path. The value is reliable
   * only if the parsed text has every setting, as the output of `containerd config dump` does.
   */
  pullsByTransfer: boolean;
  /** Whether the file itself configures registry mirrors, in the deprecated form. containerd then ignores the registry folders. */
  namesMirrors: boolean;
  /** Whether containerd also reads the files in `/etc/containerd/conf.d`, which other programs may have written. */
  readsDropIns: boolean;
  /** Every setting except the version, in no order. */
  settings: readonly ContainerdSetting[];
  /** Whether the text is the output of `containerd config default` or `dump`, which contains every existing setting. */
  isDump: boolean;
}

export interface ContainerdSetting {
  /** The path of the setting, as `cri.cni.bin_dir`. It is the same for all versions of the format. */
  path: string;
  /** The last key of the path, as written in the file. */
  name: string;
  value: unknown;
}

/** Parses containerd's configuration. Returns null when the text is not valid TOML. */
export const readContainerdConfig = memoize((text): ContainerdConfig | null => {
  const file = parsedToml(text);
  if (file === null) return null;
  const settings = settingsOf(file, []);
  const valuesOf = (path: string): unknown[] => settings.filter((one) => one.path === path).map(({ value }) => value);
  const firstOf = (path: string): string => valuesOf(path).map(String).find(isSaid) ?? '';
  return {
    version: typeof file.version === 'number' ? file.version : 1,
    disablesCri: valuesOf('disabled_plugins').some((name) => CRI_PLUGINS.includes(String(name))),
    cgroupDriver: settings.some(({ name, value }) => name === 'SystemdCgroup' && value === true)
      ? 'systemd'
      : 'cgroupfs',
    sandboxImage: firstOf('cri.sandbox_image'),
    restrictsOomScore: valuesOf('cri.restrict_oom_score_adj').includes(true),
    cniPlugins: valuesOf('cri.cni.bin_dir').map(String).filter(isSaid),
    registryFolders: valuesOf('cri.registry.config_path')
      .flatMap((text) => String(text).split(':'))
      .filter(isSaid),
    pullsByTransfer:
      Object.entries(FOR_TRANSFER).every(([path, value]) => valuesOf(path).includes(value)) &&
      !settings.some(({ path }) => /^cri\.registry\.(mirrors|configs|auths)\./.test(path)),
    namesMirrors: settings.some(({ path }) => path.startsWith('cri.registry.mirrors.')),
    readsDropIns: valuesOf('imports').includes(CONTAINERD_DROP_INS),
    settings: settings.filter(({ path }) => path !== 'version'),
    isDump: 'timeouts' in file && 'stream_processors' in file,
  };
});

/** containerd 2.1 and later pulls through its transfer service only if these settings have these values. See `CheckLocalImagePullConfigs` in its source. */
const FOR_TRANSFER: Readonly<Record<string, unknown>> = {
  'cri.use_local_image_pull': false,
  'cri.disable_snapshot_annotations': true,
  'cri.discard_unpacked_layers': false,
  'cri.max_concurrent_downloads': 3,
  'cri.image_pull_with_sync_fs': false,
};

/** Maps the new name of each renamed setting to its old name. */
const RENAMED: Readonly<Record<string, string>> = {
  'cri.cni.bin_dirs': 'cri.cni.bin_dir',
  'cri.pinned_images.sandbox': 'cri.sandbox_image',
};

/** Lists the settings in a value. Each item of a list becomes a separate setting with the same name. */
function settingsOf(value: unknown, path: readonly string[]): ContainerdSetting[] {
  if (Array.isArray(value)) return value.flatMap((item) => settingsOf(item, path));
  if (typeof value === 'object' && value !== null)
    return Object.entries(value).flatMap(([name, inner]) => settingsOf(inner, [...path, name]));
  const [top, plugin = '', ...rest] = path;
  const joined = (top === 'plugins' && CRI_PLUGINS.includes(plugin) ? ['cri', ...rest] : path).join('.');
  return [{ path: RENAMED[joined] ?? joined, name: path.at(-1) ?? '', value }];
}

function isSaid(text: string): boolean {
  return text !== '';
}
