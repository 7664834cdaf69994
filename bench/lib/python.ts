import { symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../../lab/command.ts';
import { ensureUnpacked } from '../../lab/unpacked-packages.ts';

/** The packages of Python, which Ansible needs on the machines. Their other dependencies are in every machine already. */
const packages = ['python3.11-minimal', 'libpython3.11-minimal', 'libpython3.11-stdlib'];

/** Returns a directory with Debian 12's Python and its compiled modules, as the packages would have left them. The directory is made once. */
export async function ensurePython(): Promise<string> {
  return ensureUnpacked('python', packages, async (unpacked) => {
    symlinkSync('python3.11', join(unpacked, 'usr/bin/python3'));
    const python = join(unpacked, 'usr/bin/python3.11');
    await run([python, '-m', 'compileall', '-q', '-s', unpacked, join(unpacked, 'usr/lib/python3.11')]);
  });
}

/** Copies Python onto a running machine. */
export async function installPython(tree: string, machineRoot: string): Promise<void> {
  await run(['cp', '-a', '--', `${tree}/usr/.`, join(machineRoot, 'usr')]);
}
