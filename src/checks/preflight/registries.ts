import { hostIn } from '../../desired/registries.ts';
import { imagePulls, type Pull } from '../../state/software/image-pulls.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { ofEachKubelet } from './types.ts';

const SAYS: Readonly<Record<number, string>> = {
  401: 'has no such image, or shows it only after a login',
  404: 'has no such image',
  429: 'limits the rate of requests',
};

/** A pull may still work after these statuses: containerd or the kubelet may have credentials of their own, and a limit passes. */
const UNCERTAIN: readonly unknown[] = [401, 429];

/** Reports the images that a new machine lacks, and gets from none of its servers. */
export const pullable = ofEachKubelet('check.images', ({ id, view, preflight: { registries } }, say) => {
  if (registries === undefined) return [];
  const failed = imagePulls(view, id).filter(({ urls }) => urls.every((url) => registries.has(url)));
  const failuresOf = ({ urls }: Pull) =>
    urls.flatMap((url) => {
      const failure = registries.get(url);
      return failure === undefined ? [] : [{ ...failure, asked: hostIn(url) }];
    });
  const whyOf = (pull: Pull): string =>
    failuresOf(pull)
      .map(({ asked, host, status }) => {
        const who = host === asked ? asked : `${asked} refers to ${host}, which`;
        return `${sanitizedLine(who)} ${status === null ? 'does not answer' : (SAYS[status] ?? `answers with HTTP ${status}`)}`;
      })
      .join(', and ');
  return [...Map.groupBy(failed, whyOf)].map(([why, pulls]) => {
    const isCertain = !pulls.flatMap(failuresOf).some(({ status }) => UNCERTAIN.includes(status));
    const action = isCertain
      ? 'Let the machine reach each host that is named here, or name a mirror that has the images in spec.registries, or a proxy in spec.proxy, or use a bundle.'
      : 'Check the names of the images. Unless the machine has credentials of its own, name an account or a mirror in spec.registries.';
    const sandbox = pulls.some(({ isSandbox }) => isSandbox)
      ? ' containerd chooses the pause image itself, whatever imageRepository says: a mirror covers it, or a drop-in names another.'
      : '';
    return say(
      isCertain ? 'error' : 'warning',
      `${id} ${isCertain ? 'cannot' : 'may be unable to'} pull ${joinWords(pulls.map(({ image }) => sanitizedLine(image)))}: ${why}`,
      `${action}${sandbox}`,
    );
  });
});
