import { KEELSON_VERSION } from '../model/keelson-version.ts';
import { ownCommit } from './commit.ts';

export interface VersionReport {
  version: string;
  commit: string | null;
  node: string;
  platform: string;
}

export const NAME_AND_VERSION = `keelson ${KEELSON_VERSION}`;

/** Runs git in a checkout. */
export function versionReport(): VersionReport {
  const platform = `${process.platform}-${process.arch}`;
  return { version: KEELSON_VERSION, commit: ownCommit(), node: process.version, platform };
}

export function versionText({ commit } = versionReport()): string {
  return `${NAME_AND_VERSION} (${commit?.replace(/^(\w{8})\w+/, '$1') ?? 'unknown commit'})`;
}
