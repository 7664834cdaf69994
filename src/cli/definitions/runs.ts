import type { CommandSpec } from '../define.ts';
import { countOption, except, html } from './options.ts';

export const runsCommand: CommandSpec = {
  name: 'runs',
  summary: 'List the journal: what ran, when, by whom, how it ended',
  details: 'Journals stay in the vault’s directory. The last change is also named if it was made on another computer.',
  options: [
    {
      flags: '--limit <N>',
      description: 'only the newest ones',
      parse: countOption,
    },
  ],
  examples: [
    { says: 'All runs, newest first', line: 'keelson runs' },
    {
      says: 'The last one that failed',
      line: `keelson runs -o json | jq -r '[.runs[] | select(.outcome == "failed")][0].run'`,
    },
  ],
  load: async () => (await import('../commands/runs.ts')).runs,
  commands: [
    {
      name: 'show',
      summary: 'Show one run: each step, how long it took, what it said',
      arguments: [{ name: '<ID>', description: 'id of the run; last is the newest', values: 'runs' }],
      options: [html],
      examples: [
        { says: 'The newest run, with notes and outputs', line: 'keelson runs show last -v' },
        { says: 'An HTML report of a run', line: 'keelson runs show last --html run.html' },
        { says: 'One of the list', line: 'keelson runs show 20261121t101500z-3f9a1c' },
      ],
      load: async () => (await import('../commands/runs.ts')).runsShow,
    },
  ],
};

export const lockCommand: CommandSpec = {
  name: 'lock',
  summary: 'Show who holds the cluster’s lock, on each machine',
  examples: [{ says: 'Who holds the lock', line: 'keelson lock' }],
  load: async () => (await import('../commands/lock.ts')).lock,
};

export const unlockCommand: CommandSpec = {
  name: 'unlock',
  summary: 'Release the lock of a run whose process has died',
  details:
    'Needs the id of the run that keelson lock shows. It raises the fencing number on all machines, so that the old run can write nothing more, and stops the commands that this run left running. Refused while a machine cannot be reached, unless it is left out by --except.',
  arguments: [{ name: '<ID>', description: 'id of the run that holds the lock' }],
  options: [except],
  examples: [
    { says: 'After keelson lock has shown the id', line: 'keelson unlock 20261121t101500z-3f9a1c' },
    { says: 'While etcd-2 is down', line: 'keelson unlock 20261121t101500z-3f9a1c --except etcd-2' },
  ],
  load: async () => (await import('../commands/lock.ts')).unlock,
};
