import { paths } from '../../desired/paths.ts';
import { withoutProxy } from '../../desired/proxy.ts';
import { loginsOf, passwordName } from '../../desired/registries.ts';
import { CONTAINERD } from '../../desired/units.ts';
import { parseTexts } from '../../facts/files.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { runRead } from '../../ports/answer.ts';
import { closeFile, readSecretFiles, removePaths } from '../../ports/commands/files/files.ts';
import { sweepFolders } from '../../ports/commands/reset/reset.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { proxyDropIn, proxyVariables } from '../../render/proxy.ts';
import { factOf, fileExists, newerThan } from '../../state/fact.ts';
import { fileChanges, restartRisk, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { containerdService, type PreviousFile, restartService } from '../lib/service.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { passwordFingerprint, withoutPassword } from './passwords.ts';

/** Configures the proxy for containerd and the package manager, or removes it. */
export const machineProxy = defineStep({
  kind: 'machine-proxy',
  traits: { sparesEtcd: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 60_000,
  title: (_params, on) => `set the proxy of ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, 'vault'],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const finding = withoutPassword(view, proxyLogins(view));
    if (finding !== null) return { is: 'blocked', finding };
    const dropIn = dropInOf(view);
    const own = [paths.proxyVariables, paths.proxyDropIn];
    const changes: Change[] =
      dropIn === null
        ? own.filter((path) => fileExists(files, path)).map((path) => ({ summary: `remove ${path}` }))
        : [
            ...fileChanges(files, dropIn),
            ...(fileExists(files, paths.proxyVariables) ? [] : [{ summary: `create ${paths.proxyVariables} (600)` }]),
          ];
    const unit = factOf(view, on, 'units').get(CONTAINERD);
    const isUnread = newerThan(files, paths.proxyDropIn, unit?.startedAt ?? 0);
    const isRead = !isUnread && (changes.length === 0 || isOnlyOpen(view, on));
    if (unit?.active !== 'active' || isRead) return verdictFor(changes);
    return verdictFor(
      [...changes, { summary: `restart ${CONTAINERD} (containers keep running)` }],
      restartRisk(view, on),
    );
  },
  apply: async (_params, ctx, view, on) => {
    const dropIn = dropInOf(view);
    // If only the drop-in's file mode is wrong, `chmod` corrects it. A rewritten drop-in would be newer than the containerd process, so containerd would have
    // to restart.
    if (isOnlyOpen(view, on)) {
      await runOrThrow(ctx, closeFile(paths.proxyDropIn));
      return;
    }
    const runs = factOf(view, on, 'units').get(CONTAINERD)?.active === 'active';
    const previous = runs ? await presentFiles(ctx, view, on) : [];
    if (dropIn === null) {
      await runOrThrow(ctx, removePaths([paths.proxyVariables, paths.proxyDropIn]));
      await runOrThrow(ctx, sweepFolders([], [paths.containerdDropIns]));
    } else {
      const { url = '' } = view.desired.config.spec.proxy ?? {};
      const [login] = proxyLogins(view);
      const password = login && (await ctx.vault.backupAccess()).get(passwordName(login.host));
      const user = new Secret(login?.user ?? '').forUrl();
      const account = password === undefined ? null : Secret.join([user, ':', password.forUrl(), '@']);
      const parts = proxyVariables(url, account, exceptions(view));
      await placeFiles(ctx, view, on, [
        { path: paths.proxyVariables, mode: '600', content: Secret.join(parts) },
        dropIn,
      ]);
    }
    await runOrThrow(ctx, systemctl('daemon-reload'));
    if (runs) await restartService(ctx, view, containerdService, { previous });
  },
});

/** Reads the proxy's files for a rollback. The facts omit the proxy variables, because they may contain a password. */
async function presentFiles(ctx: StepContext, view: View, on: HostId): Promise<PreviousFile[]> {
  const own = [paths.proxyVariables, paths.proxyDropIn];
  const texts = parseTexts((await runRead(ctx.host, readSecretFiles(own), ctx.signal)).stdout);
  return own.map((path) => {
    const [text, fact] = [texts.get(path), factOf(view, on, 'files').at.get(path)];
    return text === undefined || fact?.is !== 'file' ? path : { path, mode: fact.mode, content: new Secret(text) };
  });
}

function proxyLogins({ desired }: View) {
  return loginsOf({ proxy: desired.config.spec.proxy });
}

function exceptions({ desired }: View): readonly string[] {
  return withoutProxy(desired.config);
}

/** Whether the drop-in is correct except that every user can read it. Older versions of keelson wrote it with mode 644. */
function isOnlyOpen(view: View, on: HostId): boolean {
  const files = factOf(view, on, 'files');
  const dropIn = dropInOf(view);
  if (dropIn?.mode !== '600' || !fileExists(files, paths.proxyVariables)) return false;
  return fileChanges(files, dropIn).length === 1 && fileChanges(files, { ...dropIn, mode: '644' }).length === 0;
}

function dropInOf(view: View): FileSpec | null {
  const { proxy } = view.desired.config.spec;
  if (proxy === undefined) return null;
  const [login] = proxyLogins(view);
  const account = login === undefined ? '' : `, as ${login.user} with ${passwordFingerprint(view, login.host)}`;
  const content = proxyDropIn(paths.proxyVariables, proxy.url, account, exceptions(view));
  return { path: paths.proxyDropIn, mode: login === undefined ? '644' : '600', content };
}
