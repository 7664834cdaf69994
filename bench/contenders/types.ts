import type { MeasuredCommand } from '../lib/measured.ts';
import type { Site } from '../lib/site.ts';

/** One way from three machines with their software to a healthy etcd. */
export interface Contender {
  readonly name: string;
  /** Version and settings, for the report. */
  readonly description: string;
  /** Makes what a person has ready before: written files and recorded host keys. Returns the command that is measured. */
  readonly prepare: (site: Site) => Promise<MeasuredCommand>;
}

/** Returns the environment of every case. */
export function cleanEnvironment(site: Pick<Site, 'home'>, path = ''): Record<string, string> {
  const system = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
  return { PATH: path === '' ? system : `${path}:${system}`, HOME: site.home, LANG: 'C.UTF-8' };
}
