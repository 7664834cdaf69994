import { deepStrictEqual } from 'node:assert';
import { readFileSync } from 'node:fs';
import { gatherIgnoredPolicies } from '../src/facts/ignored-policies.ts';
import { gatherGrants } from '../src/facts/live-grants.ts';
import { gatherLiveUse } from '../src/facts/live-use.ts';
import { gatherStaticPods } from '../src/facts/static-pods.ts';
import { gatherWaiting } from '../src/facts/waiting-objects.ts';
import { hostId } from '../src/model/ids.ts';
import { Secret } from '../src/model/secret.ts';
import { liveCluster } from '../src/state/cluster-view.ts';
import { SYSTEM_NAMESPACE } from '../src/state/control-plane/administrators.ts';
import { keelsonFor } from '../test/control-plane/keelson.ts';
import { clientOf } from '../test/control-plane/servers.ts';

// `node bench/read-large.ts status PORT NODES PODS`, in the directory of a control plane without machines: asks the API what that command asks it.

const [what, ...numbers] = process.argv.slice(2);
const [port = 0, nodes = 0, pods = 0] = numbers.map(Number);
const pair = (name: string) => ({
  certificate: readFileSync(`${name}.crt`, 'utf8'),
  key: new Secret(readFileSync(`${name}.key`, 'utf8')),
});
const api = clientOf({ port, ca: pair('ca'), admin: pair('admin') });
const call = { on: hostId('cp-0'), signal: new AbortController().signal };
const workers = Array.from({ length: nodes }, (_, n) => `worker-${n}`);
const { view, check } = await keelsonFor({ api, call }, workers, { network: { podSubnet: '10.128.0.0/12' } });
deepStrictEqual(liveCluster(view)?.nodes.size, nodes);

if (what === 'status') {
  await Promise.all([
    gatherStaticPods(view, api, call.signal),
    gatherWaiting(api, call),
    gatherGrants(api, call, { namespace: SYSTEM_NAMESPACE }),
    gatherIgnoredPolicies(view.desired, api, call),
  ]);
} else if (what === 'production') {
  const [use] = await Promise.all([gatherLiveUse(api, call), gatherGrants(api, call)]);
  deepStrictEqual(
    use?.nodes.reduce((sum, node) => sum + node.pods, 0),
    pods,
  );
} else {
  // Each pod has an emptyDir volume, so the finding proves that all pods were checked.
  const found = (await check()).map((line) => line.replace(/ lose .*/, ''));
  deepStrictEqual(found, [`warning drain.local-data: ${pods} pods`]);
}
api.close();
