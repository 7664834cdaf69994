import { installerPaths } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { hasMark } from '../../model/mark.ts';

/** Matches one assignment of an `Environment=` line. */
const ASSIGNMENT = /(?:\\.|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|\S)+/g;

/**
 * Returns a drop-in with the settings that the owner has added to a 10-kubeadm.conf, other than the kubelet's flags; empty if there are none. The text may
 * contain a password. `usual` lists the environment files that need no line there.
 */
export function addedSettings(
  dropIn = '',
  usual: readonly string[] = [installerPaths.extraFlags, installerPaths.rpmExtraFlags],
): string {
  if (hasMark(dropIn)) return '';
  // systemd skips comments before it joins continued lines.
  const lines =
    dropIn
      .replaceAll(/^[ \t]*[#;].*\r?\n?/gm, '')
      .replaceAll(/\\\r?\n/g, ' ')
      .match(/\S.*/g) ?? [];
  const kept = lines.flatMap((line) => {
    const [, key, value = ''] = /^(\w+)\s*=\s*(.*?)\s*$/.exec(line) ?? [];
    if (key === 'ExecStart') return [];
    if (key === 'EnvironmentFile' && [paths.kubeletFlags, ...usual].includes(value.replace(/^-/, ''))) return [];
    if (key !== 'Environment' || value === '') return line;
    const variables = value.match(ASSIGNMENT)?.filter((word) => !/^["']?(?:KUBELET_\w*ARGS=|--)/.test(word)) ?? [];
    return variables.length === 0 ? [] : `Environment=${variables.join(' ')}`;
  });
  return kept.some((line) => line.includes('=')) ? `${kept.join('\n')}\n` : '';
}
