import { hostIn } from '../../desired/registries.ts';
import { imagePulls, type Pull } from '../../state/software/image-pulls.ts';
import { list, sanitizedLine } from '../text.ts';
import { ofEachKubelet } from './types.ts';

/** Reports the images that a new machine lacks, and gets from none of its servers. */
export const pullable = ofEachKubelet('check.images', ({ id, view, preflight: { registries } }, say) => {
  if (registries === undefined) return [];
  const failed = imagePulls(view, id).filter(({ urls }) => urls.every((url) => registries.has(url)));
  const whyOf = ({ urls }: Pull): string =>
    urls
      .map(
        (url) =>
          `${sanitizedLine(hostIn(url))} ${registries.get(url) === 'lacks' ? 'has no such image' : 'does not answer'}`,
      )
      .join(', and ');
  return [...Map.groupBy(failed, whyOf)].map(([why, pulls]) => {
    const sandbox = pulls.some(({ isSandbox }) => isSandbox)
      ? ' containerd chooses the pause image itself, whatever imageRepository says: a mirror covers it, or a drop-in names another.'
      : '';
    return say(
      'error',
      `${id} cannot pull ${list(pulls.map(({ image }) => sanitizedLine(image)))}: ${why}`,
      `Name a mirror that has the images in spec.registries, or a proxy in spec.proxy, or use a bundle.${sandbox}`,
    );
  });
});
