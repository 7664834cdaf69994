import { dropInsOf } from '../../config/node-layers.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import type { Desired } from '../../desired/types.ts';
import { CONTAINERD } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { MARK } from '../../model/mark.ts';
import { withoutSecretFields } from '../../model/redact.ts';
import { runRead } from '../../ports/answer.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { criPlugins } from '../../ports/commands/machine.ts';
import type { StepContext } from '../../ports/step-context.ts';
import {
  parsedToml,
  pathIn,
  settingsIn,
  type TomlSetting,
  tomlText,
  withSettings,
} from '../../render/containerd-merge.ts';
import { at, sameValue } from '../../render/fields.ts';
import { yamlText } from '../../render/yaml.ts';
import { factIfKnown, factOf, fileExists, newerThan } from '../../state/fact.ts';
import { isKnownMachine } from '../../state/nodes/known-machine.ts';
import { isContainerdDown } from '../../state/software/bundle-runtime.ts';
import { replacedSettings } from '../../state/software/containerd-additions.ts';
import { verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { containerdService, previousFiles, restartService, type Service } from '../lib/service.ts';
import { defineStep } from '../lib/types.ts';

const PATH = paths.containerdConfig;

/**
 * Merges a node's drop-ins into containerd's configuration, whoever has written that file. A record on the machine lists
 * the values that the drop-ins have replaced, so that a removed setting gets its previous value again.
 */
export const containerdSettings = defineStep({
  kind: 'containerd-settings',
  traits: { sparesEtcd: true },
  risk: 'disruptive',
  settleMs: 10_000,
  stops: () => [],
  title: (_params, on) => `merge the drop-ins into containerd’s configuration on ${on}`,
  reads: (_params, on) => [{ on, fact: 'machine' }, { on, fact: 'files' }, { on, fact: 'units' }, 'vault'],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const merged = mergedOn(view, on, dropInSettings(view.desired, on));
    if (merged === null) {
      const message = `${PATH} on ${on} is not valid TOML, so no drop-in can be merged into it`;
      return {
        is: 'blocked',
        finding: finding('check.runtime', 'error', message, {
          host: on,
          action: 'Correct that file. Then run the same command again.',
        }),
      };
    }
    const lines = [...merged.lines];
    const restarts = lines.length > 0 || isUnread(view, on);
    if (restarts) lines.push(`restart ${CONTAINERD} (containers keep running)`);
    else if (files.text.get(paths.containerdReplaced) !== recordOf(merged.replaced)?.content)
      lines.push(`update ${paths.containerdReplaced}`);
    const changes = lines.map((summary) => ({ summary }));
    return verdictFor(changes, restarts && isKnownMachine(view, on) ? 'disruptive' : 'safe');
  },
  apply: (_params, ctx, view, on) => mergeSettings(ctx, view, on, dropInSettings(view.desired, on)),
});

/** Whether cluster.yaml has containerd drop-in files for this node, or the node's containerd configuration still has settings from removed drop-ins. */
export function concernsDropIns({ desired, facts }: View, on: HostId): boolean {
  const files = factIfKnown(facts, on, 'files');
  return (
    dropInsOf(desired.config, on).length > 0 || (files !== undefined && fileExists(files, paths.containerdReplaced))
  );
}

/**
 * Whether containerd is down, and its configuration still has outdated settings from drop-ins. These settings may be the cause, so they must be updated before
 * another step tries to start containerd.
 */
export function mayRepairContainerd(view: View, on: HostId): boolean {
  if (!isContainerdDown(view, on) || replacedSettings(view, on).length === 0) return false;
  return (mergedOn(view, on, dropInSettings(view.desired, on))?.lines.length ?? 0) > 0;
}

export function dropInSettings({ config, files }: Desired, on: HostId): readonly TomlSetting[] {
  return dropInsOf(config, on)
    .flatMap(({ file }) => settingsIn(parsedToml(files.containerd?.[file] ?? '') ?? {}))
    .filter(({ path }) => path[0] !== 'version');
}

/**
 * Merges `settings` into containerd's configuration. The settings that keelson merged earlier from drop-in files are first reset to their previous values.
 * Restarts containerd if its configuration changes.
 */
export async function mergeSettings(ctx: StepContext, view: View, on: HostId, settings: readonly TomlSetting[]) {
  const merged = mergedOn(view, on, settings);
  if (merged === null) return;
  const { lines, file, replaced } = merged;
  if (lines.length > 0) {
    // `paths.containerdReplaced` records the original values of the settings that drop-ins override. Until containerd runs with the new configuration file,
    // this record covers both the former and the new drop-ins.
    const both = recordOf([...replacedSettings(view, on), ...replaced]);
    await placeFiles(ctx, view, on, [...(both === undefined ? [] : [both]), file]);
  }
  if (lines.length > 0 || isUnread(view, on))
    await restartService(ctx, view, withCri, { previous: lines.length > 0 ? previousFiles(view, on, [file]) : [] });
  const record = recordOf(replaced);
  if (record === undefined) await runOrThrow(ctx, removePaths([paths.containerdReplaced]));
  else await placeFiles(ctx, view, on, [record]);
}

/**
 * The containerd service, with a check that its CRI plug-in has loaded. containerd stays up when the plug-in refuses a setting, but the kubelet then cannot
 * start any pod.
 */
const withCri: Service = {
  ...containerdService,
  serves: async (ctx, view) => {
    const { stdout } = await runRead(ctx.host, criPlugins(socketPath(view.desired.criSocket)), ctx.signal);
    return !/^failed\|/m.test(stdout);
  },
};

function isUnread(view: View, on: HostId): boolean {
  return newerThan(factOf(view, on, 'files'), PATH, factOf(view, on, 'units').get(CONTAINERD)?.startedAt ?? 0);
}

function recordOf(replaced: readonly TomlSetting[]): (FileSpec & { content: string }) | undefined {
  if (replaced.length === 0) return undefined;
  return { path: paths.containerdReplaced, mode: '600', content: `${MARK}\n${yamlText({ replaced })}` };
}

/**
 * Returns the machine's containerd configuration after two changes: the settings of earlier drop-ins are undone, and `settings` are applied. Returns null if
 * the file is not valid TOML.
 */
function mergedOn(view: View, on: HostId, settings: readonly TomlSetting[]) {
  const files = factOf(view, on, 'files');
  const text = files.text.get(PATH) ?? `${MARK}\n`;
  const found = parsedToml(text);
  if (found === null) return null;
  // containerd 1 and 2 both read format 2.
  const present = Object.keys(found).length === 0 ? { version: 2 } : found;
  const former = replacedSettings(view, on);
  const without = withSettings(present, former);
  const wanted = withSettings(without, settings);
  const valueIn = (config: typeof present, path: readonly string[]): unknown => at(config, pathIn(present, path));
  const replaced = settings.map(({ path }): TomlSetting => {
    const value = valueIn(without, path);
    return { path: [...path], ...(value === undefined ? {} : { value }) };
  });
  // The plan lists single settings and no diff, because the rest of the file may contain passwords.
  const lines = [...former, ...settings].flatMap(({ path }) => {
    const [name, value] = [pathIn(present, path).join('.'), valueIn(wanted, path)];
    if (sameValue(valueIn(present, path), value)) return [];
    const shown = JSON.stringify(withoutSecretFields(value, path));
    return [value === undefined ? `remove ${name} from ${PATH}` : `set ${name} = ${shown} in ${PATH}`];
  });
  const fact = files.at.get(PATH);
  const file = { path: PATH, mode: fact?.is === 'file' ? fact.mode : '644', content: tomlText(wanted, text) };
  return { lines: [...new Set(lines)], file, replaced };
}
