import type { CodeEntry } from './entry.ts';

export const generalCodes = {
  internal: {
    exit: 1,
    when: 'This is a bug in keelson.',
    action: 'Report the command and its whole output.',
  },
  usage: { exit: 1, when: 'The command line is wrong.', action: 'Run keelson --help, or keelson COMMAND --help.' },
  timeout: {
    exit: 1,
    when: 'A command did not finish within --timeout, or before the time of --until.',
    action:
      'Run the same command again: it continues where it stopped. Give it more time if it needs that. If the command waited for something that needs your help, such as a machine that is down, fix that first.',
  },
  interrupted: {
    exit: 130,
    when: 'The run was interrupted by a signal.',
    action:
      'Run the same command again: apply, prepare, reboot, restore, reset and bundle create continue where they stopped.',
  },
} as const satisfies Record<string, CodeEntry>;
