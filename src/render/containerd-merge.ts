import { parse, stringify } from 'smol-toml';
import { canonicalJson } from '../model/canonical-json.ts';
import { type Fields, isMap } from '../model/fields.ts';
import { at, type FieldPath, leavesOf } from './fields.ts';

// keelson merges settings into config.toml itself, and does not use `imports`. containerd 1.x replaces a plug-in's whole
// section with the imported one (https://github.com/containerd/containerd/issues/5837). Some 2.x versions refuse an
// import with a newer format than config.toml has (https://github.com/containerd/containerd/pull/12891).

/** One setting in containerd's configuration. If `value` is absent, the entry at `path` is removed from the configuration. */
export interface TomlSetting {
  path: FieldPath;
  value?: unknown;
}

/** Parses TOML; null for any other text. */
export function parsedToml(text: string): Fields | null {
  try {
    return parse(text);
  } catch {
    return null;
  }
}

/** Formats a configuration as TOML. The comment lines at the top of the old text, `former`, are kept at the top. */
export function tomlText(config: Fields, former: string): string {
  return `${/^(?:#.*\n)*/.exec(former)?.[0]}${stringify(config).trimEnd()}\n`;
}

/** Returns all values of a configuration. An empty table has none. */
export function settingsIn(config: Fields): TomlSetting[] {
  return leavesOf(config)
    .map((path) => ({ path, value: at(config, path) }))
    .filter(({ value }) => !isMap(value));
}

export function isSameToml(a: Fields, b: Fields): boolean {
  const text = (config: Fields): string => settingsIn(config).map(canonicalJson).toSorted().join();
  return text(a) === text(b);
}

/** Returns containerd's configuration with these settings applied. Each setting's path is first translated to the format version of `config`. */
export function withSettings(config: Fields, settings: readonly TomlSetting[]): Fields {
  return settings.reduce((all, { path, value }) => withValue(all, pathIn(config, path), value), config);
}

/**
 * Returns the table with `value` set at the path; undefined deletes the key. A nested table that becomes empty is deleted too, because containerd would read it
 * as a runtime without a type.
 */
function withValue(table: Fields, [key = '', ...deeper]: FieldPath, value: unknown): Fields {
  const old = at(table, [key]);
  const next = deeper.length === 0 ? value : withValue(isMap(old) ? old : {}, deeper, value);
  if (next !== undefined && !(isMap(next) && Object.keys(next).length === 0)) return { ...table, [key]: next };
  return Object.fromEntries(Object.entries(table).filter(([name]) => name !== key));
}

const [GRPC, RUNTIME, IMAGES] = ['grpc.v1.cri', 'cri.v1.runtime', 'cri.v1.images'].map((id) => `io.containerd.${id}`);

/** The names of the CRI plug-in, in this order: in format version 1, in version 2, and in version 3, which splits it into two plug-ins. */
export const CRI_PLUGINS: readonly (string | undefined)[] = ['cri', GRPC, RUNTIME, IMAGES];

/**
 * The settings that version 3 of containerd's configuration format has moved. Each pair has the old path in the CRI plug-in, and the new path in the images
 * plug-in.
 */
const MOVED: readonly (readonly string[])[] = [
  ['sandbox_image', 'pinned_images.sandbox'],
  ...['snapshotter', 'disable_snapshot_annotations', 'discard_unpacked_layers'].map((key) => [
    `containerd.${key}`,
    key,
  ]),
];
const OF_IMAGES =
  /^(?:image_|max_concurrent_downloads|stats_collect_period|pinned_images|runtime_platforms|use_local_image|registry)/;
const OF_SERVER = /^(?:stream_|disable_tcp_service|enable_tls_streaming|x509_key_pair_streaming)/;

/**
 * Translates the path of a containerd setting to the format version that `config` uses, because the CRI settings have moved between versions. Source:
 * `configMigration` in the CRI plug-ins of containerd 2.
 */
export function pathIn(config: Fields, path: FieldPath): FieldPath {
  const [top, plugin, ...rest] = path;
  if (top !== 'plugins' || !CRI_PLUGINS.includes(plugin)) return path;
  const version = Number(config.version ?? 1);
  const moved = MOVED.find((both) => both.includes(rest.join('.')));
  const [key = ''] = rest;
  const split = moved !== undefined || OF_IMAGES.test(key) ? IMAGES : OF_SERVER.test(key) ? GRPC : RUNTIME;
  const name = version >= 3 ? split : CRI_PLUGINS[version - 1];
  return [top, name ?? '', ...(moved?.[version >= 3 ? 1 : 0]?.split('.') ?? rest)];
}
