import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import type { Ports } from '../../engine/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import { ask } from '../../ports/answer.ts';
import { probeOldAddress } from '../../ports/commands/relocation/relocation.ts';
import { type Move, movesIn, needsOldAddresses } from '../../state/relocation.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

const KUBELET_PORT = 10250;

/** Refuses to begin a relocation while an old address answers. A copy of a machine has the host key and the machine id of the original, and would vote twice. */
export async function findAtOldAddresses(
  made: MadePlan,
  ports: Ports,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  if (stepsNeeding('oldAddresses', made).length === 0) return [];
  const { view } = made;
  const { etcd, controlPlane } = view.desired.config.spec;
  const moves = movesIn(view).filter(({ hasBegun }) => !hasBegun);
  const originals = ports.atOldLogins?.(signal);
  const probe = async ({ host, from: [old = ''] }: Move): Promise<string> => {
    const machine = ports.machines.get(host);
    const command = probeOldAddress(old, [
      etcd.ports.peer,
      controlPlane?.apiServerPort ?? API_SERVER_PORT,
      KUBELET_PORT,
    ]);
    return machine === undefined ? '' : (await ask(machine.read, command, signal)).stdout;
  };
  const [withKey = [], ...answers] = await Promise.all([originals, ...moves.map(probe)]);
  return moves.flatMap(({ host, address, from: [old] }, n) => {
    const answer = answers[n] ?? '';
    const refused = (message: string, action: string) => [{ ...refusal('change.address', message, host), action }];
    if (answer.includes('own')) return [];
    if (answer.includes('answers') || withKey.includes(host))
      return refused(
        `the old address of ${host}, ${old}, still answers: the machine at ${address} may be a copy`,
        `Switch the machine at ${old} off for good, and run the same command again. A copy lacks all writes since it was made.`,
      );
    // The members would answer ARP requests for the address while they forward it.
    if (!answer.includes('taken') || !needsOldAddresses(view) || !view.desired.hosts.has(host)) return [];
    return refused(
      `another machine in the same network has ${old}, the old address of ${host}, which etcd’s members need once more`,
      'Free that address until keelson apply has ended.',
    );
  });
}
