import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

export interface ImageTrial {
  /** The URLs of manifests. A URL without `/manifests/` only tests whether the server answers. */
  urls: readonly string[];
  /** The proxy's variables, without a password. */
  proxy: string;
  /** Whether keelson has read which images the machine has. */
  isListed: boolean;
}

/**
 * Asks registries for images, as the machine's containerd would. Prints a line for each URL, which is followed by `answers`, or by `silent` or an HTTP
 * status, and the host that has failed. 401 stands for each way to demand a login. Without curl only the connection is tested.
 * A URL has no such word, or no line, if the machine cannot tell.
 */
export function imageTrial({ urls, proxy, isListed }: ImageTrial): ReadCommand {
  const text = shellFile(import.meta.url, './image-trial.sh');
  return readCommand('image-trial', script(text, [proxy, isListed ? 'listed' : 'unlisted', ...urls]), {
    timeoutMs: 120_000,
  });
}
