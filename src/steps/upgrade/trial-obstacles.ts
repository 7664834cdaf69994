import { placedEntries } from '../../config/extra-args.ts';
import { formatPath } from '../../config/yaml/path.ts';
import { WAY } from '../../desired/bundle.ts';
import { type Component, componentFields } from '../../desired/components.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { nearestMinor } from '../../model/kubernetes/minors.ts';
import { namesIn } from '../../model/kubernetes/record.ts';
import { pathWord } from '../../model/shell-word.ts';
import { flagsIn, manifestCommand, manifestImage } from '../../render/manifest.ts';
import { type Trial, trialIn } from '../../render/trial.ts';

/** A flag, or one item of its list, that emulation forbids. */
interface Forbidden {
  flag: string;
  item: string;
  what: string;
}

/** These are the spellings of Go's ParseBool. */
const IS_OFF = /=\s*(?:0|f|F|false|False|FALSE)$/;

/**
 * Returns why a component cannot run in a trial with this manifest; undefined if it can. Kubernetes emulates neither alpha features nor alpha APIs: they may
 * store data that the older version cannot read. Its components only log a warning about them.
 */
export function forbiddenInTrial(view: View, on: HostId, name: Component, manifest: string, trial: Trial) {
  const refuse = (message: string, remedy: string): Finding =>
    finding('upgrade.setting', 'error', message, {
      host: on,
      action: `${remedy}, and run the same command again. Or remove spec.upgrade.trial, and upgrade without a trial.`,
    });
  if (trialIn(manifest)?.to !== trial.to) {
    const message = `a kubeadm patch gives ${name} on ${on} the image ${manifestImage(manifest)}, so keelson cannot name the image of ${trial.to}`;
    return refuse(message, 'Give that image a tag that begins with its version');
  }
  const [first] = forbiddenIn(manifest, trial);
  if (first === undefined) return undefined;
  const message = `${name} on ${on} has ${first.what}, which a trial of ${trial.to} does not support`;
  return refuse(message, `Take it out of ${placeOf(view, name, first)}`);
}

function forbiddenIn(manifest: string, { from }: Trial): readonly Forbidden[] {
  const flags = flagsIn(manifestCommand(manifest));
  const alphaGates = ['AllAlpha', ...namesIn(nearestMinor(from).alphaGates)];
  const enabled = (flag: string, what: string, isAlpha: (name: string) => boolean): readonly Forbidden[] =>
    (flags.get(flag) ?? [])
      .flatMap((list) => list.split(',').map((item) => item.trim()))
      .filter((item) => !IS_OFF.test(item))
      .map((item) => item.replace(/^kube:|\s*=.*/g, ''))
      .filter(isAlpha)
      .map((item) => ({ flag, item, what: `${what} ${item}` }));
  // The last value is that of the trial.
  const own = (flags.get('emulated-version') ?? []).slice(0, -1);
  return [
    ...own.map((item) => ({ flag: 'emulated-version', item, what: `its own --emulated-version=${item}` })),
    ...enabled('feature-gates', 'the alpha feature gate', (gate) => alphaGates.includes(gate)),
    ...enabled('runtime-config', 'alpha APIs by', (api) => /^api\/(?:all|alpha)$|\/v\d+alpha\d+(?:\/|$)/.test(api)),
  ];
}

function placeOf({ desired: { config, files } }: View, name: Component, { flag, item }: Forbidden): string {
  const entry = placedEntries(config, componentFields[name]).find(
    (one) => one.name === flag && String(one.value).includes(item),
  );
  if (entry === undefined) return 'the kubeadm patch that sets it';
  const line = files.placeOf?.(entry.path);
  return `${formatPath(entry.path.slice(0, -1))}${line === undefined ? '' : ` (${line})`}`;
}

/** Returns a refusal if the machines get their images from a bundle, and that has none of the trial's version. */
export function missingTrialBundle({ desired: { software } }: View, { to }: Trial): Finding | undefined {
  if (software.source !== 'bundle' || software.way?.some(({ manifest }) => manifest.kubernetesVersion === to))
    return undefined;
  const { directory, manifest } = software.bundle;
  const make = `keelson bundle create --content cluster --arch ${manifest.architecture} --kubernetes ${to} --out ${pathWord(`${directory}/${WAY}/${to}`)}`;
  return finding('software.bundle', 'error', `the bundle ${directory} lacks the images for a trial of ${to}`, {
    action: `Run ${make}, or copy a bundle of ${to} to that directory. Then run the same command again.`,
  });
}
