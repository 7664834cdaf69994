import { paths } from '../../desired/paths.ts';
import { PROGRAMS, type Program } from '../../desired/units.ts';
import type { FilesFact, View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { hasMark } from '../../model/mark.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { isMarked } from '../../state/owner.ts';

const CONFIG = { haproxy: paths.haproxyConfig, keepalived: paths.keepalivedConfig } as const;

/**
 * Returns a finding when somebody else uses the machine's haproxy or keepalived, and keelson would overwrite its files. A file may be overwritten if keelson
 * has written it, if it is the package's unchanged default, or if it has no settings.
 */
export function foreignBalancerUse(view: View, on: HostId): Finding | null {
  for (const program of PROGRAMS) {
    const finding = ownerOfFile(view, on, program) ?? (isOurs(view, on, program) ? null : besides(view, on, program));
    if (finding !== null) return finding;
  }
  return null;
}

/** Returns a finding when a service that keelson wants to stop is also used by somebody else. */
export function servesOthers(view: View, on: HostId, programs: readonly Program[]): Finding | null {
  // This text replaces the default advice, "choose other machines for the load balancer". That advice makes no sense for a machine that is leaving the cluster.
  const found = programs.map((program) => besides(view, on, program, 'then run the same command again'));
  return found.find((finding) => finding !== null) ?? null;
}

/** Returns a finding when keelson would overwrite somebody else's static pod. */
export function foreignPods(view: View, on: HostId, manifests: readonly string[]): Finding | null {
  const files = factOf(view, on, 'files');
  const found = manifests.find((path) => isSomebodys(files, path));
  return found === undefined ? null : foreign(on, found, 'somebody else has written it', found);
}

function isOurs(view: View, on: HostId, program: Program): boolean {
  return isMarked(factOf(view, on, 'files'), CONFIG[program]);
}

function ownerOfFile(view: View, on: HostId, program: Program): Finding | null {
  const files = factOf(view, on, 'files');
  const path = CONFIG[program];
  const use = factOf(view, on, 'balancerUse').get(program);
  if (typeof use?.link === 'string') {
    const why = `it is a symbolic link to ${use.link}, and keelson does not create links there`;
    return foreign(on, path, why, path);
  }
  if (isSomebodys(files, path) && use?.packaged !== true) {
    const why = SERVES.test(files.text.get(path) ?? '')
      ? 'it serves something'
      : 'it is not the default file of the package';
    return foreign(on, path, `${why}`, path);
  }
  // The check script's file name comes from kubeadm's documentation, so somebody else may have written a script with the same name.
  const script = program === 'keepalived' && !isOurs(view, on, program) && isSomebodys(files, paths.checkScript);
  if (!script) return null;
  return foreign(on, paths.checkScript, 'somebody else has written it', paths.checkScript);
}

function besides(view: View, on: HostId, program: Program, orElse = OTHER_MACHINES): Finding | null {
  const [found] = factOf(view, on, 'balancerUse').get(program)?.besides ?? [];
  if (found === undefined) return null;
  const why = `${program}.service reads it in addition to ${CONFIG[program]}`;
  const named = `the reference to it in ${program}.service (systemctl cat ${program}; /etc/default/${program})`;
  return foreign(on, found, why, named, orElse);
}

const OTHER_MACHINES = 'or choose other machines for the load balancer';

/** Matches a configuration that defines a service, and not only general settings. */
const SERVES = /^\s*(?:frontend|listen|backend|vrrp_instance|virtual_server|include\w*)\b/m;
const SAYS = /^[^\S\n]*[^\s#!]/m;

function isSomebodys(files: FilesFact, path: string): boolean {
  const text = files.text.get(path);
  // A path that has no text content is a directory, a link or a device. It belongs to somebody else, because keelson creates only regular files here.
  if (text === undefined) return fileExists(files, path);
  return !hasMark(text) && SAYS.test(text);
}

function foreign(host: HostId, path: string, why: string, remove: string, orElse = OTHER_MACHINES): Finding {
  return {
    code: 'load-balancer.foreign',
    severity: 'error',
    host,
    message: `${path} on ${host} is not from keelson: ${why}`,
    action: `Move what it serves to another machine and remove ${remove}, ${orElse}.`,
  };
}
