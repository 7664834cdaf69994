import type { BuilderName } from '../../ports/command.ts';
import type { CommandResult } from '../../ports/host.ts';
import { args, fail, type Handler, type HandlerWorld, ok, seconds } from './handler.ts';
import type { SimMachine } from './machine.ts';
import { installPackage } from './write-handlers.ts';

const SOURCES = '/etc/apt/sources.list.d';
/** The distribution's package repository, which is preconfigured on every machine. */
const DISTRIBUTION = { url: 'http://distribution.example/debian', file: `${SOURCES}/debian.sources` };
const LOCK = '/var/lib/dpkg/lock-frontend';

/** Simulates the commands that install packages and pull images. The error messages are those of the real programs. */
export const packageHandlers = {
  'package-lock': (m, _c, world) => {
    const lock = lockOf(m, world);
    return ok(lock === null ? '' : `${lock.pid}|${lock.process}|${LOCK}\n`);
  },
  // The files of simulated packages are never damaged.
  'damaged-packages': () => ok(),
  apt: (m, c, world) => {
    const [action, ...names] = args(c);
    const lock = lockOf(m, world);
    if (lock !== null)
      return fail(100, `E: Could not get lock ${LOCK}. It is held by process ${lock.pid} (${lock.process})\n`);
    if (action === 'update') return update(m);
    const plain = names.map((name) => name.replace(/=.*$/, ''));
    if (action === 'install') {
      const lacking = notInApt(m, names);
      if (lacking !== '') return fail(100, lacking);
      for (const name of names) {
        const [tool = '', version = '2.4.2'] = name.split('=');
        installPackage(m, tool, version.replace(/-.*$/, ''), world.wallMs());
        m.packaged.set(tool, version.replace(/-.*$/, ''));
        if (name.includes('=')) m.held.add(tool);
      }
    }
    for (const name of action === 'hold' ? plain : []) m.held.add(name);
    for (const name of action === 'unhold' ? plain : []) m.held.delete(name);
    return ok();
  },
  dnf: (m, c, world) => {
    const names = args(c);
    const { skipped, absent } = notInDnf(m, names);
    if (absent !== '') return fail(1, `${skipped}${absent}`);
    for (const name of names) {
      const [, tool = name, version = '2.4.2'] = /^(.+?)-(\d[^-]*)-\*$/.exec(name) ?? [];
      installPackage(m, tool, version, world.wallMs());
      m.packaged.set(tool, version);
    }
    return { exitCode: 0, stdout: '', stderr: skipped };
  },
  'package-trial': (m, c) => {
    const [manager, proxy, source = '', text = '', , , ...names] = args(c);
    if (proxy === 'placed' && !m.files.has('/etc/keelson/proxy.env'))
      return fail(74, 'the machine gets the password of the proxy only with apply\n');
    const twin = m.copy();
    twin.packageLists.clear();
    if (source !== '') twin.putFile(source, text, '644', 0);
    const answer = (refresh: string, install: string, code: number) =>
      ok(`${refresh}== install\n${install}== exit ${code}\n`);
    if (manager === 'dnf') {
      const { skipped, absent } = notInDnf(twin, names);
      return answer(skipped, `${skipped}${absent}`, absent === '' ? 0 : 1);
    }
    const { stdout, stderr } = update(twin);
    const lacking = notInApt(twin, names);
    return answer(`${stdout}${stderr}`, lacking, lacking === '' ? 0 : 100);
  },
  'image-trial': (m, c) => {
    const [, , ...urls] = args(c);
    return ok(urls.map((url) => `${url} ${m.registry ? 'answers' : `silent ${new URL(url).host}`}\n`).join(''));
  },
  'fetch-packages': (m, c, world) => {
    const [manager, folder = '', version = '', ...names] = args(c);
    const lock = lockOf(m, world);
    if (lock !== null)
      return fail(100, `E: Could not get lock ${LOCK}. It is held by process ${lock.pid} (${lock.process})\n`);
    const isAbsent = m.repositoryVersions?.includes(version) === false;
    const absent = names.map((name) =>
      manager === 'dnf'
        ? `No match for argument: ${name}-${version}-*\n`
        : `E: Version '${version}-*' for '${name}' was not found\n`,
    );
    if (isAbsent) return fail(manager === 'dnf' ? 1 : 100, absent.join(''));
    for (const name of names)
      m.putFile(`${folder}/${name}`, `${name} ${version}`, '755', seconds(world), { program: { name, version } });
    m.putFile(`${folder}/packages/kubernetes`, version, '644', seconds(world));
    return ok();
  },
  'pull-images': (m, c) => {
    const [, ...names] = args(c);
    const absent = names.find((name) => !m.images.has(name) && !m.registry);
    if (absent !== undefined) return fail(71, `${absent}: failed to resolve reference`);
    for (const name of names) m.images.add(name);
    return ok();
  },
} satisfies Partial<Record<BuilderName, Handler>>;

function lockOf(m: SimMachine, world: HandlerWorld): SimMachine['packageLock'] {
  return m.packageLock !== null && world.nowMs() < m.packageLock.untilMs ? m.packageLock : null;
}

/** Returns apt's errors for the packages that its lists do not have. */
function notInApt(m: SimMachine, names: readonly string[]): string {
  return names
    .map((name) => name.replace(/=.*$/, ''))
    .filter((name) => !m.packageLists.has(originOf(m, name)) || m.unoffered.includes(name))
    .map((name) => `E: Unable to locate package ${name}\n`)
    .join('');
}

/** Returns dnf's messages about keelson's repository if that fails, and about the packages that it does not find. */
function notInDnf(m: SimMachine, names: readonly string[]): { skipped: string; absent: string } {
  const source = m.files.get('/etc/yum.repos.d/keelson.repo')?.content ?? '';
  const url = /^baseurl=(\S+)$/m.exec(source)?.[1]?.replace(/\/$/, '') ?? '';
  const why = m.brokenRepositories.get(url);
  const isAbsent = (name: string): boolean =>
    name.startsWith('kube') ? url === '' || why !== undefined : m.unoffered.includes(name);
  return {
    skipped: why === undefined ? '' : `  - ${why} for ${url}/repodata/repomd.xml\n`,
    absent: names.flatMap((name) => (isAbsent(name) ? `No match for argument: ${name}\n` : [])).join(''),
  };
}

function sourcesOf(m: SimMachine): { url: string; file: string }[] {
  const own = m.children(SOURCES).flatMap((file) => {
    const urls = /^URIs: (.+)$/m.exec(m.files.get(file)?.content ?? '')?.[1]?.split(' ') ?? [];
    return urls.map((url) => ({ url: url.replace(/\/$/, ''), file }));
  });
  return [DISTRIBUTION, ...own];
}

function originOf(m: SimMachine, name: string): string {
  if (!name.startsWith('kube')) return DISTRIBUTION.url;
  return sourcesOf(m).find(({ url }) => url !== DISTRIBUTION.url && m.packageLists.has(url))?.url ?? '';
}

/** Simulates `apt-get update`. If a repository fails, apt keeps the package list that it downloaded from it earlier. */
function update(m: SimMachine): CommandResult {
  const sources = sourcesOf(m);
  const theirs = m
    .children(SOURCES)
    .map((path) => (path.endsWith('.list') ? m.files.get(path)?.content : ''))
    .join('\n');
  const twice = sources.find(({ url }) => theirs.includes(`] ${url}/ `));
  if (twice !== undefined)
    return fail(100, `E: Conflicting values set for option Signed-By regarding source ${twice.url}/ /: a != b\n`);
  const broken = sources.flatMap(({ url }) => {
    const why = m.brokenRepositories.get(url) ?? nobodyListens(url);
    return why === null ? [] : [{ url, why }];
  });
  for (const { url } of sources) if (!broken.some((one) => one.url === url)) m.packageLists.add(url);
  if (broken.length === 0) return ok();
  const errors = broken.map(({ url, why }, n) => `Err:${n + 1} ${url}  InRelease\n  ${why}\n`);
  const files = sources.map(({ url, file }) => `source|${url}|${file}:1\n`);
  const last = 'E: Some index files failed to download. They have been ignored, or old ones used instead.\n';
  return { exitCode: 100, stdout: [...errors, ...files].join(''), stderr: last };
}

/** Returns a connection error for a repository on 127.0.0.1, because no simulated machine runs a package server. Returns null for other URLs. */
function nobodyListens(url: string): string | null {
  const { hostname, port } = new URL(url);
  if (hostname !== '127.0.0.1') return null;
  return `Could not connect to ${hostname}:${port} (${hostname}). - connect (111: Connection refused)`;
}
