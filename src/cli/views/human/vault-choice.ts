import { moment } from '../../../model/text.ts';
import type { VersionChoice } from '../../../operations/vault/choose.ts';

/** Returns one line for each version of the vault. */
export function choiceLines(choices: readonly VersionChoice[]): string[] {
  return choices.flatMap(({ name, version, on, isForeign }) => {
    const places = [...(name === 'local' ? ['this directory'] : []), ...on].join(', ') || 'set aside';
    const change =
      version === null
        ? 'no serial yet'
        : `version ${version.serial}: ${version.by} ran ${version.command} at ${moment(version.at)}`;
    const doubt =
      'It does not descend from your vault. Ask who has recovered the vault or made the cluster anew: it may be forged.';
    return [`  ${name.padEnd(8)}  ${change} (${places})`, ...(isForeign ? [`${' '.repeat(12)}${doubt}`] : [])];
  });
}
