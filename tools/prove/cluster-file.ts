import { parse, parseDocument } from 'yaml';
import { minorOf } from '../../src/model/version.ts';

/** The inputs of a proof's cluster.yaml. */
export interface Recipe {
  /** The file as init has written it. */
  readonly written: string;
  readonly suggested: boolean;
  /** The text of the file that `--settings` names, or an empty one. */
  readonly settings: string;
}

/** The fields of cluster.yaml that a proof reads. */
export interface ClusterFile {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly ssh: Login;
    readonly software?: { readonly source?: string };
    readonly controlPlane?: { readonly loadBalancer?: { readonly kind: string } };
    readonly network?: {
      readonly cni?: { readonly kind?: string; readonly chart?: string; readonly version?: string };
    };
    readonly backup?: object;
    readonly hosts: readonly {
      name: string;
      address: string;
      roles: readonly string[];
      ssh?: Partial<Login> & { address?: string };
    }[];
  };
}

interface Login {
  readonly user: string;
  readonly port?: number;
  readonly identityFile?: string;
  readonly proxyJump?: string;
}

/** Returns the text of cluster.yaml for a version of Kubernetes. */
export function clusterText({ written, suggested, settings }: Recipe, version: string): string {
  // A suggested line has no space after its #.
  const file = parseDocument(suggested ? written.replace(/^( *)#(?=\w)/gm, '$1') : written);
  for (const [path, value] of fieldsOf(settings, version)) file.setIn(path, value);
  file.setIn(['spec', 'kubernetesVersion'], version);
  return file.toString({ lineWidth: 0 });
}

/** Returns the names of the fields of `spec` that the settings change. They contain no value, and so no secret. */
export function changedBy(settings: string, version: string): string[] {
  return [...new Set(fieldsOf(settings, version).map(([path]) => path.slice(1, 2).join('')))];
}

type Field = readonly [path: readonly string[], value: unknown];

function fieldsOf(settings: string, version: string): Field[] {
  const given: unknown = parse(settings.replaceAll('{minor}', `1.${minorOf(version)}`)) ?? {};
  if (!isMapping(given) || Object.keys(given).some((key) => key !== 'spec'))
    throw new Error('The file of --settings must have only the field spec, laid out as in cluster.yaml.');
  const below = (path: readonly string[], value: unknown): Field[] =>
    isMapping(value) ? Object.entries(value).flatMap(([key, one]) => below([...path, key], one)) : [[path, value]];
  return below([], given);
}

function isMapping(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
