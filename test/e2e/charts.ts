import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parse, stringify } from 'yaml';
import { run } from '../../lab/bundle/command.ts';
import { labValues } from '../../lab/ecosystem/cilium.ts';
import { ensureProgram, sourceOf } from '../../lab/ecosystem/programs.ts';

/** Puts the lab's helm on the PATH of this process, and so of each keelson that it starts. */
export async function useHelm(): Promise<void> {
  process.env.PATH = `${dirname(await ensureProgram('helm'))}:${process.env.PATH}`;
}

const CHARTS = {
  cilium: 'install/kubernetes/cilium',
  metallb: 'charts/metallb',
  'local-path': 'deploy/chart/local-path-provisioner',
} as const;

/** Packs a project's chart from its Go module into a directory, and returns the archive's path. */
export async function packChart(project: keyof typeof CHARTS, directory: string): Promise<string> {
  const said = await run(['helm', 'package', await sourceOf(project, CHARTS[project]), '--destination', directory]);
  return /\S+\.tgz/.exec(said)?.[0] ?? '';
}

/** Writes Cilium's values: those that the lab needs, and the given ones. */
export function writeCiliumValues(file: string, values: object): void {
  writeFileSync(file, stringify({ ...labValues, ...values }));
}

/** Adds values to a file. */
export function addValues(file: string, values: object): void {
  writeFileSync(file, stringify({ ...parse(readFileSync(file, 'utf8')), ...values }));
}

/** Returns the objects of the Gateway API's standard-install.yaml. */
export async function gatewayApi(): Promise<string> {
  const directory = await sourceOf('gateway-api', 'config/crd/standard');
  return readdirSync(directory)
    .map((name) => readFileSync(join(directory, name), 'utf8'))
    .join('\n---\n');
}
