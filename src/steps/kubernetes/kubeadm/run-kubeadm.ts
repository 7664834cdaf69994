import { FIRST_WITH_LOCAL_SERVER } from '../../../desired/kubernetes-versions.ts';
import { kubeadmFailure, mayBeExplained } from '../../../diagnosis/kubeadm-failure.ts';
import { type NodeLogs, nodeLogsIn } from '../../../diagnosis/node-logs.ts';
import { asKeelsonError } from '../../../model/errors.ts';
import { Secret } from '../../../model/secret.ts';
import { plainText, withoutPasswords } from '../../../model/text.ts';
import { minorOf } from '../../../model/version.ts';
import { runRead } from '../../../ports/answer.ts';
import type { WriteCommand } from '../../../ports/command.ts';
import {
  type KubeadmVerb,
  kubeadm,
  kubeadmBeginJoin,
  kubeadmEndJoin,
} from '../../../ports/commands/kubeadm/kubeadm.ts';
import { nodeLogs } from '../../../ports/commands/node/node-logs.ts';
import type { StepContext } from '../../../ports/step-context.ts';

const KEPT = 16_000;
/** How far back the logs are read. This is longer than any wait of kubeadm. */
const LOG_MINUTES = 10;

/**
 * Runs kubeadm. If it fails, the error quotes kubeadm's output, or the log of the container or kubelet that kubeadm waited for. `secrets` lists the secret
 * values in `config`. They are redacted in all stored output.
 */
export async function runKubeadm(
  ctx: StepContext,
  verb: KubeadmVerb,
  config: string,
  secrets: readonly string[] = [],
): Promise<void> {
  await runOrExplain(ctx, verb, kubeadm(verb, new Secret(config)), secrets);
}

/**
 * Runs `kubeadm join` for a control plane, and reports errors like {@link runKubeadm}. `joinEtcd` is called after the machine's kubelet has started, and before
 * its API server starts.
 */
export async function runJoinControlPlane(
  ctx: StepContext,
  config: string,
  apiServer: { address: string; port: number; version: string },
  secrets: readonly string[],
  joinEtcd: () => Promise<void>,
): Promise<void> {
  await runOrExplain(ctx, 'join', kubeadmBeginJoin(new Secret(config)), secrets);
  await joinEtcd();
  ctx.note('kubeadm join: starting the API server and the components that use it');
  // `joinEtcd` has already added the etcd member. An older kubeadm would add it in the phase `control-plane-join/etcd`, and overwrite keelson's etcd manifest.
  const skipped = minorOf(apiServer.version) < FIRST_WITH_LOCAL_SERVER ? ['control-plane-join/etcd'] : [];
  await runOrExplain(ctx, 'join', kubeadmEndJoin(new Secret(config), apiServer, skipped), secrets);
}

/** Runs a single phase of kubeadm. Nothing is redacted, because the configuration of such a phase contains no secret. */
export async function runPhase(ctx: StepContext, phase: string, command: WriteCommand): Promise<void> {
  await runOrExplain(ctx, phase, command, []);
}

async function runOrExplain(
  ctx: StepContext,
  verb: string,
  command: WriteCommand,
  secrets: readonly string[],
): Promise<void> {
  const { exitCode, stdout, stderr } = await ctx.host.run(command, ctx.signal);
  const without = (text: string): string =>
    secrets.reduce((rest, secret) => rest.replaceAll(secret, '[redacted]'), withoutPasswords(text));
  const output = plainText(without([stdout, stderr].join('\n')), KEPT);
  if (exitCode === 0) return ctx.output(output);
  const failed = { verb, host: ctx.host.id, exitCode, output };
  throw kubeadmFailure(failed, mayBeExplained(failed) ? await readNodeLogs(ctx, without) : null);
}

/** Reads the machine's container and kubelet logs. Returns null when they cannot be read, so that the caller can still report its original error. */
export async function readNodeLogs(ctx: StepContext, without: (text: string) => string): Promise<NodeLogs | null> {
  try {
    const { stdout } = await runRead(ctx.host, nodeLogs(LOG_MINUTES), ctx.signal);
    return nodeLogsIn(without(stdout));
  } catch (error) {
    ctx.signal.throwIfAborted();
    const { code, message } = asKeelsonError(error);
    if (code === 'lock.lost') throw error;
    ctx.note(`the machine’s own logs could not be read: ${message}`, 'important');
    return null;
  }
}
