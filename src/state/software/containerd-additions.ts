import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { isMap } from '../../model/fields.ts';
import type { HostId } from '../../model/ids.ts';
import {
  CRI_PLUGINS,
  isSameToml,
  parsedToml,
  pathIn,
  settingsIn,
  type TomlSetting,
  tomlText,
  withSettings,
} from '../../render/containerd-merge.ts';
import { at, parsedFields } from '../../render/fields.ts';
import { textOn } from '../fact.ts';
import { isContainerdDefault } from './containerd-defaults.ts';
import { isKeelsonsToWrite, isSomebodysConfig } from './containerd-owner.ts';

/**
 * Returns the original values of the containerd settings that drop-ins have overridden on a machine. An entry has no value if the setting did not exist before
 * the drop-in.
 */
export function replacedSettings(view: View, on: HostId): readonly TomlSetting[] {
  const { replaced } = parsedFields(textOn(view, on, paths.containerdReplaced) ?? '') ?? {};
  return Array.isArray(replaced) ? replaced.filter((one) => isMap(one) && Array.isArray(one.path)) : [];
}

/** Whether toolkits such as nvidia-ctk, gVisor or Kata write this setting when they add a runtime. */
function isOfToolkit({ path: [top, plugin, key, table, runtime] }: TomlSetting): boolean {
  if (top !== 'plugins' || !CRI_PLUGINS.includes(plugin)) return false;
  if (key !== 'containerd') return key === 'enable_cdi' || key === 'cdi_spec_dirs';
  return table === 'default_runtime_name' || (table === 'runtimes' && runtime !== 'runc');
}

/**
 * Returns keelson's containerd configuration (`base`), plus the settings that drop-ins and toolkits such as nvidia-ctk have added to the machine's file. If
 * that file already has all these settings, returns its text unchanged. So containerd is not restarted merely because a toolkit has reformatted the file.
 */
export function withAdditions(view: View, on: HostId, base: string): string {
  const text = textOn(view, on, paths.containerdConfig) ?? '';
  if (text === base || text === '') return base;
  const [present, ours] = [parsedToml(text), parsedToml(base)];
  if (present === null || ours === null) return base;
  const { imports, version = 1 } = present;
  const isDefault = ({ path, value }: TomlSetting): boolean =>
    !path.includes('runtimes') &&
    [value].flat().every((one) => isContainerdDefault(path.at(-1) ?? '', one, Number(version)));
  const isEdited = isKeelsonsToWrite(text) || isSomebodysConfig(text);
  const hasImports = isEdited && Array.isArray(imports) && imports.length > 0;
  const toolkits = isEdited ? settingsIn(present).filter(isOfToolkit) : [];
  const added = [
    ...(hasImports ? [{ path: ['imports'], value: imports }] : []),
    // A `version` above 3 in the machine's config.toml is kept, because an imported file must not have a newer version than config.toml. keelson's CRI settings
    // stay valid: they are the same from version 3 on.
    ...(hasImports && Number(ours.version) >= 3 && Number(version) > 3 ? [{ path: ['version'], value: version }] : []),
    ...(toolkits.every(isDefault) && !hasImports ? [] : toolkits),
    ...replacedSettings(view, on).map(({ path }) => ({ path, value: at(present, pathIn(present, path)) })),
  ].filter(({ value }) => value !== undefined);
  const wanted = withSettings(ours, added);
  // When the last drop-in is removed, keelson rewrites the file with `tomlText`. The file then has the same settings as `base`, but another format. The
  // comparison with `tomlText` recognises such a file, so that it is not rewritten again.
  if (isSameToml(wanted, present) && (added.length > 0 || text === tomlText(present, text))) return text;
  return isSameToml(wanted, ours) ? base : tomlText(wanted, base);
}
