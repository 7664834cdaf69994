import { posix } from 'node:path';
import { installerPaths } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { hasMark } from '../../model/mark.ts';
import { Secret } from '../../model/secret.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import { kubeadmDropIn } from '../../render/systemd.ts';
import { factOf, newerThan, textOn } from '../fact.ts';
import { isMarked } from '../owner.ts';
import { hasForeignKubelet, isAdoptedMachine, traitsOn, unitOn } from './adopted.ts';
import { addedSettings } from './kubeadm-drop-in.ts';

/** Matches the flags that kubeadm's drop-in sets itself. */
const OF_DROP_IN = /^--(?:config|kubeconfig|bootstrap-kubeconfig)(?:=|$)/;

/** Returns the names of the flags that the owner has added to a 10-kubeadm.conf. */
export function addedFlags(dropIn = ''): readonly string[] {
  const flags = dropIn.replaceAll(/^\s*[#;].*/gm, '').match(/(?<=[\s"'=])--[a-z][\w-]*/g) ?? [];
  return hasMark(dropIn) ? [] : [...new Set(flags.filter((flag) => !OF_DROP_IN.test(flag)))];
}

function isAsked({ desired: { software, config } }: View): boolean {
  return software.source !== 'preinstalled' || config.spec.software.convertKubelets === true;
}

/** Whether the owner has added flags or settings to the kubelet's 10-kubeadm.conf, and the next package or bundle would replace that file. */
export function hasEditedDropIn(view: View, on: HostId): boolean {
  if (!isAsked(view) || !isAdoptedMachine(view, on) || !view.desired.nodes.some(({ host }) => host === on))
    return false;
  const own = textOn(view, on, paths.kubeadmDropIn);
  // The file in /etc hides that of the package, and only a bundle replaces it.
  if (own !== undefined && view.desired.software.source !== 'bundle') return false;
  return addedFlags(own ?? textOn(view, on, installerPaths.packagedDropIn)).length > 0 || ownSettings(view, on) !== '';
}

/** Returns the settings of the active 10-kubeadm.conf that keelson's lacks. */
function ownSettings(view: View, on: HostId): string {
  const { packagedDropIn, extraFlags, rpmExtraFlags } = installerPaths;
  const usual = [extraFlags, rpmExtraFlags].filter(
    (path) => path === extraFlagsFile(view, on) || !textOn(view, on, path),
  );
  return addedSettings(textOn(view, on, paths.kubeadmDropIn) ?? textOn(view, on, packagedDropIn), usual);
}

/** Whether the kubelet needs a conversion, and cluster.yaml asks for it. */
export function isKubeletToConvert(view: View, on: HostId): boolean {
  return isAsked(view) && isAdoptedMachine(view, on) && (hasForeignKubelet(view, on) || hasEditedDropIn(view, on));
}

/**
 * Returns kubeadm's files, with the flags and the configuration of the running kubelet. Returns null if the kubelet does not run, or if it would not start in
 * the same way from these files.
 */
export function convertedKubelet(view: View, on: HostId): readonly FileSpec[] | null {
  const { argv = [], execStart = '' } = unitOn(view, on, KUBELET) ?? {};
  const program = /\bpath=(\S+\/kubelet) /.exec(execStart)?.[1];
  const given = (name: string) => flagValue(flagsOf(argv), name);
  const isMoved = (given('config') ?? paths.nodeKubeletConfig) !== paths.nodeKubeletConfig;
  const config = isMoved ? traitsOn(view, on)?.kubeletConfig : textOn(view, on, paths.nodeKubeletConfig);
  if (program === undefined || argv.length === 0 || !config) return null;
  if (view.facts.hosts.get(on)?.files.is !== 'known') return null;
  if (hasForeignKubelet(view, on) && (given('config') === undefined || given('kubeconfig') !== paths.kubeletKubeconfig))
    return null;
  const flags = ownFlags(view, on, argv);
  if (flags === null || isOverridden(view, on)) return null;
  const mode = view.desired.config.spec.hardening === undefined ? '644' : '600';
  const kept = ownSettings(view, on);
  return [
    ...(kept === '' ? [] : [{ path: installerPaths.keptDropIn, mode: '600', content: new Secret(kept) }]),
    ...(isMoved ? [{ path: paths.nodeKubeletConfig, mode: '600', content: config }] : []),
    { path: paths.kubeletFlags, mode, content: `KUBELET_KUBEADM_ARGS="${flags.join(' ')}"\n` },
    { path: paths.kubeadmDropIn, mode, content: kubeadmDropIn(program, extraFlagsFile(view, on)) },
  ];
}

/** Returns the file for the owner's further flags and variables. A bundle's drop-in always reads Debian's. */
function extraFlagsFile(view: View, on: HostId): string {
  const { packagedDropIn, extraFlags, rpmExtraFlags } = installerPaths;
  const isRpm = view.desired.software.source !== 'bundle' && textOn(view, on, packagedDropIn)?.includes(rpmExtraFlags);
  return isRpm === true ? rpmExtraFlags : extraFlags;
}

/** Returns the flags for kubeadm-flags.env; null if that file cannot hold them, or if the new drop-in would add others. */
function ownFlags(view: View, on: HostId, argv: readonly string[]): readonly string[] | null {
  const joined = (words: readonly string[]): readonly string[] =>
    words
      .join('\n')
      .replaceAll(/^(--[\w-]+)\n(?!-)/gm, '$1=')
      .split('\n')
      .filter(Boolean);
  // The flags in KUBELET_EXTRA_ARGS stay in their file, because the new drop-in reads that file.
  const line = /^KUBELET_EXTRA_ARGS=["']?(.*?)["']?$/m.exec(textOn(view, on, extraFlagsFile(view, on)) ?? '')?.[1];
  const extra = joined(line?.split(/\s+/) ?? []);
  const flags = joined(argv.slice(1)).filter((flag) => !OF_DROP_IN.test(flag));
  if (argv.some((word) => /[^!-~]|["'\\]/.test(word)) || extra.some((flag) => !flags.includes(flag))) return null;
  // An interrupted conversion may have repeated flags. The last one wins.
  return flags.filter((flag, n) => !extra.includes(flag) && flags.lastIndexOf(flag) === n);
}

/** Whether another drop-in overrides kubeadm's: it sets ExecStart later, or the kubelet has already started with keelson's drop-in, without effect. */
function isOverridden(view: View, on: HostId): boolean {
  const { execStartFrom = [], startedAt = 0 } = unitOn(view, on, KUBELET) ?? {};
  const files = factOf(view, on, 'files');
  return (
    execStartFrom.some((path) => posix.basename(path) > posix.basename(paths.kubeadmDropIn)) ||
    (isMarked(files, paths.kubeadmDropIn) && !newerThan(files, paths.kubeadmDropIn, startedAt))
  );
}
