import { word } from '../model/shell-word.ts';
import type { Handler } from './define.ts';
import type { Session } from './session.ts';

type Pages = typeof import('./views/html/index.ts');

/**
 * Returns the function that writes the HTML report for `--html`. Without that flag, returns null and loads no HTML code. Rejects if the file cannot be
 * written, so a command calls this before it contacts any machine.
 */
export async function pageWriter(
  session: Session,
  { html: file, out, watch }: Parameters<Handler>[2],
): Promise<((draw: (pages: Pages) => string) => Promise<void>) | null> {
  if (typeof file !== 'string') return null;
  const { checkPageFile, writePageFile } = await import('../operations/page-file.ts');
  await checkPageFile(file, typeof out === 'string' ? out : undefined);
  return async (draw) => {
    await writePageFile(file, draw(await import('./views/html/index.ts')));
    // `status --watch` rewrites the HTML report at each refresh and controls the screen, so no note is printed.
    if (watch !== true) session.tell(`The HTML report is written to ${word(file)}.`);
  };
}
