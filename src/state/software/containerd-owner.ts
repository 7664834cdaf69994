import { type ContainerdSetting, readContainerdConfig } from '../../facts/containerd-config.ts';
import { hasMark } from '../../model/mark.ts';
import { packagedContainerdConfig } from '../../render/containerd-config.ts';
import { isContainerdDefault } from './containerd-defaults.ts';

/** Whether keelson may write containerd's configuration: the file does not exist, has no settings, or was written by keelson. */
export function isKeelsonsToWrite(text: string | undefined): boolean {
  return text === undefined || hasMark(text) || readContainerdConfig(text)?.settings.length === 0;
}

/** Whether containerd's configuration has settings by somebody else that would be lost if keelson wrote its own file. */
export function isSomebodysConfig(text: string | undefined): boolean {
  if (text === undefined || isKeelsonsToWrite(text)) return false;
  const config = readContainerdConfig(text);
  if (config === null) return true;
  const nobodys = new Set(
    [...BROUGHT, OUR_OWN].flatMap((known) => readContainerdConfig(known)?.settings ?? []).map(said),
  );
  const { version, isDump, settings } = config;
  return settings.some(
    (one) => !nobodys.has(said(one)) && !(isDump && isContainerdDefault(one.name, one.value, version)),
  );
}

/** The default configurations that packages install: Debian's containerd 1.6 to 2.1, and Docker's `containerd.io`. Ubuntu's packages install no configuration. */
const BROUGHT = [
  `version = 2
[plugins."io.containerd.grpc.v1.cri".cni]
bin_dir = "/usr/lib/cni"
conf_dir = "/etc/cni/net.d"
[plugins."io.containerd.internal.v1.opt"]
path = "/var/lib/containerd/opt"
`,
  'disabled_plugins = ["cri"]\n',
];

const OUR_OWN = packagedContainerdConfig({ cgroupDriver: 'systemd', mayLowerOomScore: false, syncsPulls: true });

function said({ path, value }: ContainerdSetting): string {
  return `${path}=${JSON.stringify(value)}`;
}
