import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { markIn } from '../../../src/ports/vault-versions.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import type { Ran, Running } from '../../e2e/keelson-process.ts';

/** All that the people share. The cluster's own directory stands for their repository, and is ann's checkout. */
const SHARED = ['cluster.yaml', '.keelson/lab/known_hosts'];

/** A colleague with an identity and a checkout. They give only the flags that a case names. */
export interface Person {
  readonly folder: string;
  readonly identity: string;
  readonly pull: () => Person;
  readonly push: () => void;
  /** Deletes the checkout, as a CI job does at its end. */
  readonly forget: () => Person;
  readonly edit: (change: (spec: ClusterYaml) => void) => void;
  readonly start: (...args: string[]) => Running;
  /** Runs keelson, and returns all that it has printed as one line. Fails unless it ends with this exit code. */
  readonly ends: (exitCode: number, ...args: string[]) => Promise<string>;
  readonly json: (...args: string[]) => Promise<ClusterYaml>;
}

export function person(cluster: TestCluster, name: string): Person {
  const [folder, identity] = [join(cluster.folder, name), join(cluster.home, `${name}.txt`)];
  const file = join(folder, 'cluster.yaml');
  const options = { onlyYes: true, env: { USER: name, LOGNAME: name } } as const;
  const own = (args: readonly string[]) => [...args, '-f', file, '--identity', identity];
  const copy = (from: string, to: string): void => {
    for (const path of SHARED) cpSync(join(from, path), join(to, path));
  };
  const said = ({ stdout, stderr }: Ran): string => `${stderr} ${stdout}`.replace(/\s+/g, ' ');
  const self: Person = {
    folder,
    identity,
    pull: () => {
      mkdirSync(folder, { recursive: true });
      copy(cluster.folder, folder);
      return self;
    },
    push: () => copy(folder, cluster.folder),
    forget: () => {
      rmSync(folder, { recursive: true, force: true });
      return self;
    },
    edit: (change) => {
      const config = parse(readFileSync(file, 'utf8'));
      change(config.spec);
      writeFileSync(file, stringify(config));
    },
    start: (...args) => cluster.start(own(args), options),
    ends: async (exitCode, ...args) => said(await cluster.keelsonEnds(exitCode, own(args), options)),
    json: async (...args) => JSON.parse((await cluster.keelson(own([...args, '-o', 'json']), options)).stdout),
  };
  return self;
}

/** Returns the serial of the vault that a machine records. */
export async function serialOn(cluster: TestCluster, name: string): Promise<number> {
  return markIn(await cluster.machine(name).readFile('/var/lib/keelson/vault-serial'))?.serial ?? 0;
}
