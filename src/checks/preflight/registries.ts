import { hostIn } from '../../desired/registries.ts';
import type { RegistriesFact } from '../../facts/preflight/types.ts';
import { imagePulls } from '../../state/software/image-pulls.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { ofEachKubelet } from './types.ts';

const SAYS: Readonly<Record<number, string>> = {
  401: 'has no such image, or shows it only after a login',
  404: 'has no such image',
  429: 'limits the rate of requests',
};

/** A pull may still work after these statuses: containerd or the kubelet may have credentials of their own, and a limit passes. */
const UNCERTAIN: readonly unknown[] = [401, 429];

/** Returns why none of an image's URLs gives it; null if one may. */
export function whyUnpullable(
  urls: readonly string[],
  registries: RegistriesFact,
): { why: string; isCertain: boolean } | null {
  const failures = urls.flatMap((url) => {
    const failure = registries.get(url);
    return failure === undefined ? [] : [{ ...failure, asked: hostIn(url) }];
  });
  if (failures.length < urls.length) return null;
  const reasons = failures.map(({ asked, host, status }) => {
    const who = host === asked ? asked : `${asked} refers to ${host}, which`;
    return `${sanitizedLine(who)} ${status === null ? 'does not answer' : (SAYS[status] ?? `answers with HTTP ${status}`)}`;
  });
  return { why: reasons.join(', and '), isCertain: !failures.some(({ status }) => UNCERTAIN.includes(status)) };
}

/** Reports the images that a new machine lacks, and gets from none of its servers. */
export const pullable = ofEachKubelet('check.images', ({ id, view, preflight: { registries } }, say) => {
  if (registries === undefined) return [];
  const failed = imagePulls(view, id).flatMap((pull) => {
    const failure = whyUnpullable(pull.urls, registries);
    return failure === null ? [] : [{ ...pull, ...failure }];
  });
  return [...Map.groupBy(failed, ({ why }) => why)].map(([why, pulls]) => {
    const isCertain = pulls.every((pull) => pull.isCertain);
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
