import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parse } from 'yaml';
import { word } from '../../src/model/shell-word.ts';
import type { Arguments } from './arguments.ts';
import { type ClusterFile, clusterText } from './cluster-file.ts';
import { hasPassed, type Proof, reportOf } from './report.ts';
import { CHECK, type Stage, stagesOf } from './stages.ts';

export interface Operator {
  /** Runs keelson in the directory, and returns its exit code. With `into`, its standard output goes to that file. */
  readonly keelson: (directory: string, args: readonly string[], into?: string) => Promise<number>;
  readonly confirm: (question: string) => Promise<boolean>;
  readonly say: (text: string) => void;
  /** The first line of the report: keelson's version, the computer and the day. */
  readonly origin: string;
}

/** Runs the stages that have not passed yet, until one fails. Returns whether all have passed. Throws if it does not get as far as a machine. */
export async function prove(given: Arguments, operator: Operator): Promise<boolean> {
  const directory = resolve(given.resume ?? given.directory ?? mkdtempSync(join(tmpdir(), 'keelson-proof-')));
  const stored = join(directory, 'proof.json');
  if (given.resume !== undefined && !existsSync(stored)) throw new Error(`${directory} has no proof to resume.`);
  const proof: Proof =
    given.resume === undefined ? await begin(given, directory, operator) : JSON.parse(readFileSync(stored, 'utf8'));
  const file: ClusterFile = parse(clusterText(proof, proof.versions[0]));
  if (!given.yes && !(await operator.confirm(questionOf(file)))) throw new Error('No machine was touched.');

  const store = () => writeFileSync(stored, JSON.stringify(proof));
  store();
  let isWell = true;
  for (const stage of stagesOf(file).filter(({ name }) => !hasPassed(proof, name))) {
    const began = performance.now();
    const failure = await failureOf(stage, proof, directory, operator);
    const seconds = Math.round((performance.now() - began) / 1000);
    proof.attempts.push({ stage: stage.name, seconds, ...(failure !== undefined && { failure }) });
    store();
    isWell = failure === undefined;
    if (!isWell) break;
  }
  const report = reportOf(proof, file, operator.origin);
  writeFileSync(join(directory, 'report.md'), report);
  operator.say(`\n${report}\nThis report is in ${join(directory, 'report.md')}. The other files there contain keys.`);
  if (!isWell) operator.say(adviceFor(directory, file));
  return isWell;
}

/** Runs init, and validates the file for both versions. Neither touches a machine. */
async function begin(given: Arguments, directory: string, { keelson }: Operator): Promise<Proof> {
  const { versions, suggested, initFlags } = given;
  const settings = given.settings === undefined ? '' : readFileSync(given.settings, 'utf8');
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  if (readdirSync(directory).length > 0) throw new Error(`${directory} is not empty. Name a new one, or use --resume.`);
  const run = async (...args: readonly string[]): Promise<void> => {
    if ((await keelson(directory, args)) !== 0) throw new Error(`keelson ${args[0]} has failed.`);
  };
  const name = initFlags.includes('--name') ? [] : ['--name', 'proof'];
  await run('init', ...name, '--kubernetes-version', versions[0], ...initFlags);
  const written = readFileSync(join(directory, 'cluster.yaml'), 'utf8');
  const proof = { versions, suggested, settings, written, attempts: [] };
  for (const version of versions.toReversed()) {
    writeFileSync(join(directory, 'cluster.yaml'), clusterText(proof, version));
    await run('validate');
  }
  return proof;
}

async function failureOf(stage: Stage, proof: Proof, directory: string, by: Operator): Promise<string | undefined> {
  writeFileSync(join(directory, 'cluster.yaml'), clusterText(proof, proof.versions[stage.version]));
  for (const args of stage.commands) {
    const code = await (args === CHECK ? check(proof, directory, by) : by.keelson(directory, args));
    if (code !== 0) return `\`keelson ${args[0]}\` ended with ${code}`;
  }
  return undefined;
}

/** Runs `check` once, for the report and for the reader. */
async function check(proof: Proof, directory: string, { keelson, say }: Operator): Promise<number> {
  const file = join(directory, 'check.json');
  const code = await keelson(directory, CHECK, file);
  const text = readFileSync(file, 'utf8');
  if (text !== '') proof.checked = JSON.parse(text);
  else delete proof.checked;
  for (const { severity, code: name, host, message, action } of proof.checked?.findings ?? [])
    say(`${severity}[${name}] ${host ?? 'cluster'}: ${message}\n  ${action}`);
  return code;
}

function questionOf({ spec }: ClusterFile): string {
  return [
    '\nThe proof accepts any host key of these machines. It installs packages on them as root, and creates and deletes a cluster:',
    ...spec.hosts.map(({ name, address }) => `  ${name}  ${address}`),
    'Are all of them throw-away machines?',
  ].join('\n');
}

function adviceFor(directory: string, { metadata }: ClusterFile): string {
  const [identity, file] = ['identity.txt', 'cluster.yaml'].map((name) => word(join(directory, name)));
  return `The machines stay as they are.
  To go on:        make prove ARGS="--resume ${word(directory)}"
  To clear them:   bin/keelson reset -f ${file} --identity ${identity} --confirm ${metadata.name}`;
}
