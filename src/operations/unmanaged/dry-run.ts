import type { Render } from '../../adoption/describe.ts';
import { serverVersion } from '../../adoption/draft.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { desire } from '../../desired/desire.ts';
import { errorIn } from '../../diagnosis/kubeadm-failure.ts';
import { askComponents, componentsOf } from '../../facts/components.ts';
import { askManifest, manifestOf } from '../../facts/manifests.ts';
import type { StaticPod } from '../../facts/survey/cluster.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import type { ReadHost } from '../../ports/host.ts';
import type { VaultState } from '../../ports/vault.ts';

/** A stand-in for the vault of an adopted cluster, used to render manifests. Only the values that affect manifests are realistic. */
const ADOPTED: VaultState = {
  is: 'open',
  identity: { clusterUid: '', clusterToken: 'adopted', createdAt: '', etcd: { phase: 'handed-over' } },
  hasCaKey: true,
  clusterKeys: new Map(),
  reseal: null,
};

/**
 * Returns a function that lets kubeadm on a machine render the static pod manifests, with the same commands that planning uses. Each machine uses the
 * Kubernetes version that it runs, because a cluster may be half upgraded.
 */
export function dryRuns(hosts: ReadonlyMap<HostId, ReadHost>, signal: AbortSignal): Render {
  return async (machine, config, patches) => {
    const { id } = machine;
    const host = hosts.get(id);
    if (host === undefined) throw new Error(`${id} was not seen`);
    const spec = { ...config.spec, kubernetesVersion: serverVersion(machine) ?? config.spec.kubernetesVersion };
    const files = { manifests: [], patches: patches.length === 0 ? {} : { [id]: patches } };
    const desired = desire({ ...config, spec }, ADOPTED, { source: 'preinstalled' }, null, files);
    const [control, member] = [desired.controlPlanes.get(id), desired.hosts.get(id)];
    const texts = new Map<StaticPod, string>();
    if (control !== undefined) {
      const made = componentsOf(await runRead(host, askComponents(control, []), signal), control, []);
      if (made.is !== 'made') throw failed(id, made);
      for (const component of staticPodComponents) texts.set(component, made.texts[component]);
    }
    if (member !== undefined) {
      const made = manifestOf(await runRead(host, askManifest(member, 'running', []), signal), member, 'running', []);
      if (made.is !== 'made') throw failed(id, made);
      texts.set('etcd', made.text);
    }
    return texts;
  };
}

function failed(host: HostId, { output = 'it is not installed' }: { is: string; output?: string }): KeelsonError {
  return new KeelsonError(
    'adopt.refused',
    `kubeadm on ${host} failed in a dry run that generates static pod manifests from the cluster’s current settings: ${errorIn(output)}`,
    { host, output },
  );
}
