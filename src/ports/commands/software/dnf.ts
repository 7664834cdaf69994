import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

/** dnf's name for keelson's own package repository. */
export const DNF_REPOSITORY = 'keelson-kubernetes';

/**
 * Installs packages with dnf. A package may have no version (`containerd`) or an exact one (`kubelet-1.36.3-*`). keelson's repository file excludes the
 * Kubernetes packages (`excludepkgs`), so that system updates do not change them. This command lifts the exclusion for its own dnf calls.
 * A package that is already installed is reinstalled. keelson asks for such a package only when its program does not work, for example after a power failure
 * has left its files empty.
 * dnf skips a repository that fails, and exits at once when another process holds dnf's lock.
 */
export function dnf(packages: readonly string[]): WriteCommand {
  const text = shellFile(import.meta.url, './dnf.sh');
  return writeCommand('dnf', script(text, packages), { mayBeLong: true, timeoutMs: 900_000 });
}
