import { InvalidArgumentError } from 'commander';
import type { OptionSpec } from '../define.ts';
import { parseDuration, parseMoment } from '../duration.ts';

// The parsers of flags, and the flags that several commands share.

export function durationOption(text: string): { ms: number; text: string } {
  const ms = parseDuration(text);
  if (ms === null) throw new InvalidArgumentError('Write a duration like 90s, 10m or 1h30m.');
  return { ms, text };
}

export function momentOption(text: string): Date {
  const moment = parseMoment(text, new Date());
  if (moment === null)
    throw new InvalidArgumentError('Write a time ago like 30m, 2h or 7d, or a time in UTC like 2026-03-01T14:00.');
  return moment;
}

export function countOption(text: string): number {
  if (!/^[1-9][0-9]{0,6}$/.test(text)) throw new InvalidArgumentError('Write a whole number from 1 on.');
  return Number(text);
}

export function collect(text: string, previous: unknown): unknown {
  return [...(Array.isArray(previous) ? previous : []), text];
}

function timeOfDayOption(text: string): string {
  if (!/^(?:[01]?\d|2[0-3]):[0-5]\d$/.test(text))
    throw new InvalidArgumentError('Write a local time of day like 05:00 or 23:30.');
  return text;
}

/** Returns the flags that choose the machines to upgrade or to reboot. */
export function choice(verb: string): readonly OptionSpec[] {
  return [
    {
      flags: '--only <NODES>',
      description: `${verb} only these: names or roles (worker-1,worker-2; control-plane), or a label selector (pool=gpu); repeat it to add more`,
      values: 'hosts',
      parse: collect,
    },
    {
      flags: '--except <NODES>',
      description: `do not ${verb} these; takes what --only takes`,
      values: 'hosts',
      parse: collect,
    },
  ];
}

export const until: OptionSpec = {
  flags: '--until <TIME>',
  description: 'start no further node after this local time, such as 05:00; nodes in progress are finished',
  parse: timeOfDayOption,
};

export const allowDowntime: OptionSpec = {
  flags: '--allow-downtime <NODE>',
  description: 'drain this node although no other node takes its pods; --yes does not cover that; repeatable',
  values: 'hosts',
  parse: collect,
};

export const revert: OptionSpec = {
  flags: '--revert <NUMBER>',
  description: 'let cluster.yaml undo changes that were applied elsewhere, up to the one with this number',
  parse: countOption,
};

/** The flags that accept unknown SSH host keys, which `--yes` does not. */
export const newKeys: readonly OptionSpec[] = [
  {
    flags: '--fingerprint <HOST=FINGERPRINT>',
    description: 'expected fingerprint, SHA256:...; the key is accepted without a question if it matches; repeatable',
    parse: collect,
  },
  { flags: '--accept-new-keys', description: 'accept whichever host key a machine shows, if none is known for it yet' },
];

export const except: OptionSpec = {
  flags: '--except <HOST>',
  description: 'a machine that may be left out when it cannot be reached; repeatable',
  values: 'hosts',
  parse: collect,
};

export const html: OptionSpec = {
  flags: '--html <FILE>',
  description: 'also write an HTML report: one file, for readers without keelson',
  values: 'files',
};

/** The flags for machines that no cluster.yaml lists. */
export const login: readonly OptionSpec[] = [
  { flags: '--ssh-key <FILE>', description: 'private key for the login (default: as for ssh)', values: 'files' },
  { flags: '--jump <HOSTS>', description: 'jump hosts, as ssh -J takes them (default: as for ssh)' },
  ...newKeys,
];
