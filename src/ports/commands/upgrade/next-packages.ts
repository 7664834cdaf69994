import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

// These commands download the packages of a new Kubernetes version to a machine, and extract the programs from them. The upgrade first switches the services to
// the extracted programs. The packages themselves are installed afterwards.

const LONG = { mayBeLong: true, timeoutMs: 900_000 } as const;

/**
 * Downloads packages of exactly this version (such as `1.36.3`), with their dependencies, into `folder/packages`. Extracts the packages' programs into
 * `folder`. kubectl is downloaded too if the machine has it installed. An intact earlier download is kept. Nothing is installed. The output is that of apt or
 * dnf.
 */
export function fetchPackages(
  manager: 'apt' | 'dnf',
  folder: string,
  version: string,
  packages: readonly string[],
): WriteCommand {
  const text = shellFile(import.meta.url, './fetch-packages.sh');
  return writeCommand('fetch-packages', script(text, [manager, folder, version, ...packages]), LONG);
}

/** The exit code of {@link installFetched} when the directory has no packages. */
export const NOTHING_FETCHED = 66;

/**
 * Installs the packages that {@link fetchPackages} has downloaded, without restarting any service, and holds the packages in `held`. It needs no repository. An
 * interrupted installation is repeated.
 */
export function installFetched(manager: 'apt' | 'dnf', folder: string, held: readonly string[]): WriteCommand {
  const text = shellFile(import.meta.url, './install-fetched.sh');
  return writeCommand('install-fetched', script(text, [manager, folder, ...held]), LONG);
}

/** Pulls the images that containerd does not have yet, with the machine's proxy and registries. */
export function pullImages(socket: string, images: readonly string[]): WriteCommand {
  return writeCommand('pull-images', script(shellFile(import.meta.url, './pull-images.sh'), [socket, ...images]), LONG);
}
