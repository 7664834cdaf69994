import { parse, TomlError } from 'smol-toml';
import { isMap } from '../../model/fields.ts';

/** Returns why keelson cannot merge a file into containerd's configuration, as `LINE: problem`; null when it can. */
export function dropInProblem(text: string): string | null {
  const at = (pattern: RegExp): number => text.split('\n').findIndex((line) => pattern.test(line)) + 1 || 1;
  try {
    const { imports, plugins } = parse(text);
    if (imports !== undefined) return `${at(/^\s*imports\b/)}: imports other files; write their settings into this one`;
    const sets = (...path: readonly string[]): unknown[] =>
      Object.values(isMap(plugins) ? plugins : {}).flatMap(
        (plugin) => path.reduce<unknown>((table, key) => (isMap(table) ? table[key] : undefined), plugin) ?? [],
      );
    if (sets('containerd', 'runtimes', 'runc', 'options', 'SystemdCgroup').includes(false))
      return `${at(/^[^#]*SystemdCgroup\s*=\s*false/)}: changes the cgroup driver; use spec.runtime.cgroupDriver`;
    if (sets('registry').length > 0)
      return `${at(/^[^#]*\bregistry\s*[.=\]]/)}: configures registries; use spec.registries`;
    return null;
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    const why = error.message.split('\n', 1).join().replace('Invalid TOML document: ', '');
    return `${error.line}: is not TOML: ${why}`;
  }
}
