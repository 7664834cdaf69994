import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { coarsenTimers } from './emulation.ts';
import type { Hypervisor } from './hypervisor.ts';
import { userModeKernel } from './user-mode-kernel.ts';

// User-mode Linux has no hardware clock, and boots with this computer's time. So the first process moves the clock, and then becomes systemd.
const INIT = '/usr/lib/keelson-lab/init';
const SECONDS_AHEAD = '/usr/lib/keelson-lab/seconds-ahead';
const initScript = `#!/bin/sh
[ ! -e ${SECONDS_AHEAD} ] || date --set "$(cat ${SECONDS_AHEAD}) seconds"
exec /sbin/init
`;

/** Runs Linux as a program of this computer. The machine's programs use the real processor, and only their system calls and page faults are slow. */
export const userModeLinux: Hypervisor = {
  adaptDisk: (root) => {
    mkdirSync(dirname(join(root, INIT)), { recursive: true });
    writeFileSync(join(root, INIT), initScript, { mode: 0o755 });
    coarsenTimers(root);
    cpSync(userModeKernel().modules, join(root, 'usr/lib/modules'), { recursive: true });
  },
  command: ({ diskImage, hardwareAddress, cpus }) => [
    userModeKernel().program,
    // Several CPUs need the mode with seccomp.
    ...`seccomp=on ncpus=${cpus} mem=4G con=null con0=null,fd:1 quiet`.split(' '),
    ...`root=/dev/ubda ro init=${INIT} systemd.ssh_auto=0 systemd.getty_auto=0`.split(' '),
    `ubda=${diskImage}`,
    // The transport `tap` crashes a kernel with several CPUs.
    `vec0:transport=raw,ifname=host0,gro=1,mac=${hardwareAddress}`,
  ],
  keepClock: (secondsAhead) => ['sh', '-c', `echo ${secondsAhead} >${SECONDS_AHEAD} && sync ${SECONDS_AHEAD}`],
};
