import { resolve } from 'node:path';
import { baseDirectory, ensureBase } from './base-image.ts';
import { LabError } from './errors.ts';
import { allowInotify } from './inotify.ts';
import { loadNodeModules } from './kernel-modules.ts';
import type { LabOptions, MachineSpec } from './options.ts';
import { ensureServer } from './own-kernel/server.ts';
import { ensureSoftwareLayer } from './software-layer.ts';
import type { LabState, Software } from './state.ts';

/** The file systems and the software that all machines of a lab share. */
export interface Platform {
  readonly software: Software;
  readonly base: string;
  readonly layer?: string;
  readonly containerdStore?: string;
}

export async function preparePlatform(options: LabOptions, progress: (line: string) => void): Promise<Platform> {
  // The machines' services must be able to read the files that are made for them.
  process.umask(0o022);
  allowInotify(progress);
  await loadNodeModules(progress);
  await ensureBases(options.machines, progress);
  const base = baseDirectory();
  const kind = options.software ?? 'bare';
  if (kind === 'bare') return { software: { kind }, base };
  if (options.bundle === undefined) {
    throw new LabError('lab-no-bundle', `The software "${kind}" needs a bundle.`, 'Name the folder of a bundle.');
  }
  const bundle = resolve(options.bundle);
  const { layer, containerdStore } = await ensureSoftwareLayer(bundle, progress);
  return { software: { kind, bundle }, base, containerdStore, ...(kind === 'preinstalled' ? { layer } : {}) };
}

/** Builds the base file systems of these machines where they are missing. */
export async function ensureBases(machines: readonly MachineSpec[], progress: (line: string) => void): Promise<void> {
  for (const machine of machines) {
    if (machine.kernel === 'own') await ensureServer(machine, progress);
    else await ensureBase(progress, machine.debian);
  }
}

export function refuseOtherPlatform(state: LabState, platform: Platform): void {
  const same =
    state.base === platform.base &&
    state.layer === platform.layer &&
    state.containerdStore === platform.containerdStore;
  if (same && state.software.kind === platform.software.kind) return;
  throw new LabError(
    'lab-differs',
    `Lab "${state.name}" runs other software (${state.software.kind}) than asked for.`,
    `Remove it first: "lab down ${state.name}".`,
  );
}
