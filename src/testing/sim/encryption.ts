import { parse } from 'yaml';
import { inPki } from '../../desired/installers.ts';
import { memoize } from '../../model/memoize.ts';
import { manifestCommand } from '../../render/manifest.ts';
import type { SimMachine } from './machine.ts';

/** What an API server has read from its EncryptionConfiguration: for each kind, how the values begin that it can read. It writes the first form. */
export type Envelopes = ReadonlyMap<string, readonly string[]>;

export const KINDS: Readonly<Record<string, string>> = { secrets: 'Secret', configmaps: 'ConfigMap' };
const FLAG = '--encryption-provider-config=';
const NONE: Envelopes = new Map();

interface Configuration {
  resources: { resources: string[]; providers: { secretbox?: { keys: { name: string }[] } }[] }[];
}

const parsed = memoize(
  (text): Envelopes =>
    new Map(
      ((parse(text) as Partial<Configuration> | null)?.resources ?? []).flatMap(({ resources, providers }) => {
        const forms = providers.flatMap(
          ({ secretbox }) => secretbox?.keys.map(({ name }) => `k8s:enc:secretbox:v1:${name}:`) ?? [''],
        );
        return resources.map((resource) => [KINDS[resource] ?? resource, forms] as const);
      }),
    ),
);

const pathIn = memoize(
  (manifest) =>
    manifestCommand(inPki(manifest))
      .findLast((one) => one.startsWith(`${FLAG}/etc/kubernetes/pki/`))
      ?.slice(FLAG.length) ?? null,
);

/** Returns what an API server with this manifest reads when it starts; null when the file is missing. Files in other directories than kubeadm's are not simulated. */
export function envelopesOn({ files }: SimMachine, manifest: string): Envelopes | null {
  const path = pathIn(manifest);
  if (path === null) return NONE;
  const file = files.get(path);
  return file === undefined ? null : parsed(file.content);
}

export function formsOf(envelopes: Envelopes, kind: string): readonly string[] {
  return envelopes.get(kind) ?? [''];
}

/** Finds API servers that write what another one cannot read. */
export function unreadable(servers: ReadonlyMap<string, { envelopes: Envelopes }>): string[] {
  return [...servers].flatMap(([writer, { envelopes }]) =>
    [...servers].flatMap(([reader, other]) =>
      Object.values(KINDS)
        .filter((kind) => !formsOf(other.envelopes, kind).includes(formsOf(envelopes, kind)[0] ?? ''))
        .map((kind) => `the API server of ${reader} cannot read a ${kind} that the one of ${writer} writes`),
    ),
  );
}
