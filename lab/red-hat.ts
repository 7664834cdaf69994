import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Bundle } from './bundle/manifest.ts';
import { type DebianPackage, packagesOf } from './debian-packages.ts';
import type { Machine } from './machine.ts';
import { cacheDirectory } from './paths.ts';
import { downloadWithNeeds } from './release-packages.ts';
import { readBundle } from './software-layer.ts';

/** What Red Hat's family has and Debian's machines lack, as Debian's own packages, and what makes a repository for dnf. */
const TOOLS = ['dnf', 'rpm', 'createrepo-c', 'gpg', 'gpg-agent', 'gawk', 'firewalld'];
/** What Red Hat's family does not have. */
const DEBIANS_OWN = ['apt-get', 'apt-mark', 'apt-cache', 'apt-config', 'dpkg', 'dpkg-query'];

const OS_RELEASE = `NAME="Rocky Linux"
VERSION="9.6 (Blue Onyx)"
ID="rocky"
ID_LIKE="rhel centos fedora"
VERSION_ID="9.6"
PRETTY_NAME="Rocky Linux 9.6 (Blue Onyx)"
`;

const FOLDER = '/opt/red-hat';
const PORT = 8088;

export interface RpmRepository {
  /** The repository's address, with a slash at its end. */
  readonly url: string;
  /** The public key of the packages, armoured. */
  readonly signingKey: string;
}

/** Gives a machine of Debian 12 the tools of Red Hat's family: dnf and rpm instead of apt and dpkg, bash as `sh` and gawk as `awk`. */
export async function becomeRedHat(machine: Machine): Promise<void> {
  const folder = join(machine.rootDir, FOLDER);
  mkdirSync(folder, { recursive: true });
  for (const archive of await tools()) copyFileSync(archive, join(folder, basename(archive)));
  await inFolder(
    machine,
    'DEBIAN_FRONTEND=noninteractive apt-get -q -y -o Dpkg::Options::=--force-unsafe-io install ./*.deb; rm ./*.deb',
  );
  await machine.writeFile('/etc/os-release', OS_RELEASE);
  const hide = `for t in ${DEBIANS_OWN.join(' ')}; do mv /usr/bin/$t .; done`;
  await inFolder(machine, `ln -sf bash /bin/sh; ln -sf gawk /usr/bin/awk; ${hide}`);
}

/** Makes a machine with these tools serve the bundle's programs as packages for dnf. A further call adds those of another bundle. */
export async function serveRpmRepository(machine: Machine, bundleDirectory: string): Promise<RpmRepository> {
  const folder = join(machine.rootDir, FOLDER);
  const sh = (text: string) => inFolder(machine, text);
  const bundle = await readBundle(bundleDirectory);
  for (const item of packagesOf(bundle)) layOut(item, bundle, bundleDirectory, folder);
  await sh(BUILD);
  const serve = `systemd-run --unit=rpm-repository --working-directory=${FOLDER}/served python3 -m http.server ${PORT}`;
  await sh(`systemctl -q is-active rpm-repository || ${serve}`);
  const { stdout: signingKey } = await sh('cat served/rpm/repodata/repomd.xml.key');
  return { url: `http://${machine.address}:${PORT}/rpm/`, signingKey };
}

function inFolder(machine: Machine, text: string): ReturnType<Machine['exec']> {
  return machine.exec(['bash', '-c', `set -e; cd ${FOLDER}; ${text}`]);
}

/** The packages are signed with a key that is made for this machine. Nothing else trusts it. */
const BUILD = `[ -d served ] || gpg --batch --quiet --pinentry-mode loopback --passphrase '' --quick-generate-key lab@keelson.invalid rsa3072 sign never
mkdir -p served
for spec in *.spec; do rpmbuild --quiet --define "_rpmdir $PWD/served/rpm" --define "_topdir $PWD/build" -bb "$spec"; done
rpmsign --define '_gpg_name lab@keelson.invalid' --define '__gpg /usr/bin/gpg' --addsign served/rpm/*/*.rpm
createrepo_c --quiet served/rpm
gpg --armor --export lab@keelson.invalid >served/rpm/repodata/repomd.xml.key
rm -rf tree-* build`;

async function tools(): Promise<string[]> {
  const folder = join(cacheDirectory(), 'unpacked', 'red-hat-tools');
  if (!existsSync(folder)) {
    const building = `${folder}-${process.pid}`;
    mkdirSync(join(building, 'archives'), { recursive: true });
    for (const archive of await downloadWithNeeds(12, TOOLS, building))
      renameSync(archive, join(building, 'archives', basename(archive)));
    renameSync(join(building, 'archives'), folder);
    rmSync(building, { recursive: true });
  }
  return readdirSync(folder).map((name) => join(folder, name));
}

/** Lays out a package's files, and its description for rpmbuild. Docker's containerd.io stands in for a containerd of Red Hat's own, which there is none of. */
function layOut(item: DebianPackage, bundle: Bundle, source: string, folder: string): void {
  const isRuntime = item.name === 'containerd';
  const tree = join(folder, `tree-${item.name}`);
  const put = (path: string): string => {
    const file = join(tree, path);
    mkdirSync(dirname(file), { recursive: true });
    return file;
  };
  const listed: string[] = [];
  for (const [name, path] of item.programs) {
    const program = bundle.files.find((file) => file.name === name);
    if (program === undefined) throw new Error(`the bundle has no ${name}`);
    copyFileSync(join(source, program.path), put(path));
    chmodSync(join(tree, path), 0o755);
    listed.push(path);
  }
  const settings = isRuntime ? [{ path: '/etc/containerd/config.toml', text: 'disabled_plugins = ["cri"]\n' }] : [];
  for (const { path: debians, text } of [...item.files, ...settings]) {
    const path = debians.replace('/etc/default/', '/etc/sysconfig/');
    writeFileSync(put(path), text.replaceAll('/etc/default/', '/etc/sysconfig/'));
    listed.push(path.startsWith('/etc/') ? `%config(noreplace) ${path}` : path);
  }
  const [version = '', release = '1'] = item.version.split('-');
  const needs = item.depends.filter((name) => name === 'kubernetes-cni').map((name) => `Requires: ${name}\n`);
  const spec = `%global debug_package %{nil}
%global __os_install_post %{nil}
%global _build_id_links none
%global _binary_payload w.ufdio
Name: ${isRuntime ? 'containerd.io' : item.name}
Version: ${version}
Release: ${release}
Summary: ${item.description}
License: Apache-2.0
AutoReqProv: no
${isRuntime ? 'Provides: containerd\n' : ''}${needs.join('')}
%description
${item.description}
%install
cp -a ${FOLDER}/tree-${item.name}/. %{buildroot}
%files
${listed.join('\n')}
`;
  writeFileSync(join(folder, `${item.name}.spec`), spec);
}
