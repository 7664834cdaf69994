import { KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { isSameMinor } from '../../model/version.ts';
import { factOf } from '../fact.ts';

/**
 * Returns the version of the running kubelet on a dedicated etcd machine, if a different version has been installed since it started; otherwise null. Nodes
 * need no such check, because the upgrade restarts their kubelet.
 */
export function formerKubelet(view: View, on: HostId): string | null {
  if (view.desired.config.spec.etcd.topology === 'stacked') return null;
  const former = factOf(view, on, 'units').get(KUBELET)?.former;
  return former === undefined || former === installed(view, on) ? null : `v${former}`;
}

/** Whether the installed kubelet has a different minor version than the running one. If so, a restart of the kubelet replaces etcd's container. */
export function isOtherMinor(view: View, on: HostId): boolean {
  const former = formerKubelet(view, on);
  return former !== null && !isSameMinor(former, installed(view, on) ?? '');
}

function installed(view: View, on: HostId): string | undefined {
  return factOf(view, on, 'tools').get('kubelet')?.version;
}
