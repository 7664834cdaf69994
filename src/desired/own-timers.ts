import { paths } from './paths.ts';

/** A systemd timer for work that machines do by themselves, such as backups. */
export interface OwnTimer {
  name: 'backup' | 'maintenance' | 'renewal';
  timer: string;
  service: string;
  timerPath: string;
  servicePath: string;
}

export const ownTimers: readonly OwnTimer[] = (['backup', 'maintenance', 'renewal'] as const).map((name) => ({
  name,
  timer: `keelson-${name}.timer`,
  service: `keelson-${name}.service`,
  timerPath: `${paths.unitDirectory}/keelson-${name}.timer`,
  servicePath: `${paths.unitDirectory}/keelson-${name}.service`,
}));

export function ownTimer(name: OwnTimer['name']): OwnTimer {
  const found = ownTimers.find((one) => one.name === name);
  if (found === undefined) throw new Error(`no timer ${name}`);
  return found;
}
