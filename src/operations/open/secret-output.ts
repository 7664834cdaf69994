import { keepOutputOutOfGit } from '../../files/git-ignore.ts';

/** Prepares an output stream for secrets: git ignores the file behind it. A stream without a descriptor needs nothing. */
export async function prepareForSecrets({ fd }: { readonly fd?: number }): Promise<void> {
  if (fd !== undefined) await keepOutputOutOfGit(fd);
}
