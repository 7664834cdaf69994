import type { FileServer } from '../file-server.ts';
import { setKernelDefaults } from '../kernel-defaults.ts';
import type { Lab } from '../lab.ts';
import { rocky } from './rocky.ts';
import { serveSoftware } from './software-server.ts';
import { ubuntu } from './ubuntu.ts';

export const standIns = { 'ubuntu-26.04': ubuntu, 'rocky-9': rocky } as const;

export type StandInName = keyof typeof standIns;

/**
 * Makes stand-ins of a lab's bare machines, which must have the stand-in's Debian. Returns the server that has all packages and images of the older and the
 * default version of Kubernetes.
 */
export async function becomeStandIns(lab: Lab, name: StandInName): Promise<FileServer> {
  const { become, user } = standIns[name];
  const [first, ...others] = lab.machines();
  if (first === undefined) throw new Error(`lab ${lab.name} has no machine`);
  const server = await serveSoftware(lab, (started, bundles) => become([first, ...others], started, bundles));
  for (const machine of lab.machines()) {
    await machine.addUser({ name: user, sudo: 'nopasswd', authorizedKey: lab.publicKey() });
    await setKernelDefaults(machine);
  }
  return server;
}
