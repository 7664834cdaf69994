import { hasKubeRouter } from '../../facts/switched-policies.ts';
import { KeelsonError } from '../../model/errors.ts';
import { removePolicyRules } from '../../ports/commands/node/policy-rules.ts';
import { listAll } from '../../ports/kube-list.ts';
import { FLANNEL_DAEMON_SET } from '../../render/flannel.ts';
import { desiredNode, liveCluster } from '../../state/cluster-view.ts';
import { hasOldPolicyRules } from '../../state/network/policies.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';

const POD = { apiVersion: 'v1', kind: 'Pod' };
const { namespace } = FLANNEL_DAEMON_SET;

/**
 * Removes kube-router's rules from a node, after cluster.yaml has switched NetworkPolicies off. kube-router leaves them when it ends. They name pods by their
 * addresses, so they would go on blocking traffic, also that of later pods with these addresses.
 */
export const policyRulesRemoved = defineStep({
  kind: 'policy-rules-removed',
  traits: { sparesEtcd: true },
  risk: 'disruptive',
  stops: () => [],
  title: (_params, on) => `stop enforcing NetworkPolicies on ${on}`,
  reads: (_params, on) => [{ on, fact: 'node' }, 'kube'],
  judge: (_params, view, on) =>
    verdictFor(hasOldPolicyRules(view, on) ? [{ summary: 'remove the iptables rules of kube-router' }] : []),
  apply: async (_params, ctx, view, on) => {
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    const call = { on: cluster.through, signal: ctx.signal };
    const selection = { namespace, labels: 'app=flannel', fields: `spec.nodeName=${desiredNode(view, on).name}` };
    // A kube-router that still runs would write its rules again. Its pod is deleted, because the rolling update stalls on any node that is down.
    const late = await waitUntil(ctx, { withinMs: 120_000, everyMs: 1_000, mayStop: true }, async () => {
      const pods = await listAll(ctx.kube, call, POD, selection);
      if (pods.is !== 'ok') return `the API server does not list flannel’s pods: ${pods.message}`;
      const old = pods.objects.filter(hasKubeRouter);
      for (const { metadata } of old) await ctx.kube.remove(call, { ...POD, namespace, name: metadata.name });
      return old.length === 0 ? null : 'its flannel pod still has kube-router';
    });
    if (late !== null) {
      const action = `See kubectl -n ${namespace} get pods -o wide, and then run the same command again.`;
      throw new KeelsonError('kube.refused', `kube-router does not end on ${on}: ${late}`, { host: on, action });
    }
    const { exitCode, stderr } = await ctx.host.run(removePolicyRules(), ctx.signal);
    if (exitCode === 0) return;
    throw new KeelsonError('host.command-failed', `${on} keeps the rules of kube-router`, {
      host: on,
      output: stderr,
      action: `Install iptables there, and run the same command again. A reboot removes the rules too: keelson reboot ${on}`,
    });
  },
});
