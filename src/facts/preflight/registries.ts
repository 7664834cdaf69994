import { type ImageTrial, imageTrial } from '../../ports/commands/software/image-trial.ts';
import { defineProbe, only, type Probe } from '../probe.ts';
import type { RegistriesFact } from './types.ts';

/** Asks the registries for the images that a machine lacks. */
export function registriesProbe(trial: ImageTrial): Probe<RegistriesFact> {
  return defineProbe<RegistriesFact>({
    commands: () => [imageTrial(trial)],
    parse: (results) => {
      const lines = [...only(results).stdout.matchAll(/^(\S+) (silent|\d{3}) (\S+)$/gm)];
      return new Map(
        lines.map(([, url = '', word, host = '']) => [url, { host, status: word === 'silent' ? null : Number(word) }]),
      );
    },
  });
}
