import { ensureBase } from '../../../lab/base-image.ts';
import { baseEntries } from '../../../lab/bundle/base-entries.ts';
import { ensureBundle, ownArchitecture } from '../../../lab/bundle/index.ts';
import { systemEntries } from '../../../lab/bundle/system-entries.ts';
import { bundleWith, type Image } from '../../../lab/ecosystem/images.ts';
import { NEWEST } from '../../e2e/upgrade-cases.ts';

export const PROXY = `registry.k8s.io/kube-proxy:${NEWEST}`;

/** Returns a copy of the newest bundle whose kube-proxy stays up, and removes the nftables rules of all Services. The caller removes the copy. */
export async function bundleWithBrokenProxy(): Promise<string> {
  return bundleWith(await ensureBundle({ content: 'cluster' }), [await brokenProxy()]);
}

async function brokenProxy(): Promise<Image> {
  const programs = ['/bin/busybox', '/usr/sbin/nft'];
  const base = await baseEntries(await ensureBase(() => undefined), ownArchitecture(), {
    programs,
    plugins: [],
    links: {},
  });
  const script = `#!/bin/busybox sh
trap exit TERM
while :; do /usr/sbin/nft flush chain ip kube-proxy services; /bin/busybox sleep 1; done
`;
  const path = 'usr/local/bin/kube-proxy';
  return {
    reference: PROXY,
    entrypoint: [`/${path}`],
    entries: [...systemEntries, ...base, { type: 'file', path, mode: 0o755, content: script }],
  };
}
