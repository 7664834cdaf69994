import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { versionText } from '../src/cli/version.ts';
import { keelson } from './lib/keelson.ts';
import { readArguments, USAGE } from './prove/arguments.ts';
import { prove } from './prove/proof.ts';

// `make prove`: the life of a cluster on anybody's throw-away machines, with the file that init writes.

const root = join(import.meta.dirname, '..');

async function inDirectory(cwd: string, args: readonly string[], into?: string): Promise<number> {
  // The user's own cluster.yaml and age identity stay out of it.
  const variables = { KEELSON_FILE: '', KEELSON_IDENTITY_FILE: join(cwd, 'identity.txt') };
  const stdout = into === undefined ? 'inherit' : openSync(into, 'w');
  try {
    return await keelson(root, args, variables, { cwd, stdout });
  } finally {
    if (stdout !== 'inherit') closeSync(stdout);
  }
}

async function confirm(question: string): Promise<boolean> {
  if (!process.stdin.isTTY) throw new Error(`${question}\nThere is no terminal for the answer: give --yes.`);
  const terminal = createInterface({ input: process.stdin, output: process.stdout });
  try {
    return (await terminal.question(`${question} Type yes: `)).trim() === 'yes';
  } finally {
    terminal.close();
  }
}

function origin(): string {
  return `${versionText()} on ${process.platform} ${process.arch}, ${new Date().toISOString().slice(0, 10)}`;
}

try {
  const given = readArguments(process.argv.slice(2));
  if (given.help) console.log(USAGE);
  else if (!(await prove(given, { keelson: inDirectory, confirm, say: console.log, origin: origin() })))
    process.exitCode = 1;
} catch (error) {
  console.error(`${error instanceof Error ? error.message : String(error)}\nSee make prove ARGS=--help.`);
  process.exitCode = 2;
}
