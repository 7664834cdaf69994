import { addressFamily } from '../config/fields/address.ts';
import { urlHost } from '../model/ip.ts';
import { hasMark, MARK } from '../model/mark.ts';
import { wholeShellFile } from '../model/shell-file.ts';
import { staticPod } from './static-pod.ts';

/**
 * The time limit for an API server's answer, after which the server counts as down. A busy API server needs a second or two, and all servers may be busy at the
 * same time.
 */
const ANSWER_SECONDS = 3;

export interface KeepalivedHost {
  name: string;
  address: string;
  /** The VRRP priority: 2 to 254, and different on each machine. The healthy machine with the highest priority holds the virtual IP. */
  priority: number;
}

export interface KeepalivedConfig {
  /** Name of the machine that gets this file. */
  self: string;
  /** All machines that may hold the virtual IP. */
  hosts: readonly KeepalivedHost[];
  /** Network interface of this machine that carries the virtual IP. */
  interface: string;
  /** The interface on which the machines receive each other's VRRP adverts. keepalived binds its sockets to it. */
  heardOn: string;
  /** The VRRP router id, 1 to 255. It must be unique on the network segment. */
  virtualRouterId: number;
  virtualIp: string;
  /** The addresses that the holder serves too, while the virtual IP changes. */
  furtherIps?: readonly string[];
  prefixLength: number;
  advertSeconds: number;
  /** The health check's timing. `seconds` is the interval. The state changes after `fall` failures or `rise` successes in a row. */
  check: { seconds: number; fall: number; rise: number };
  peers: 'unicast' | 'multicast';
  /**
   * The VRRP password: one to eight letters and digits. It is sent in clear text and protects nothing. It only separates groups that share a network by
   * accident. An IPv6 virtual IP gets no password, because only VRRP version 2 supports passwords.
   */
  authPass: string;
  /**
   * Whether a machine that gives up the virtual IP sends one last advert. The remaining holder then announces the address again. Otherwise, after two machines
   * have held it, clients may keep sending to the one that gave it up, until their ARP entries expire.
   */
  lastAdvert?: boolean;
  /** Path of the check script. */
  checkScript: string;
  /** How keepalived runs. In a pod it may be an older version: the image in kubeadm's documentation has 2.0.20. */
  runsAs: 'service' | 'static-pod';
}

/**
 * Returns keepalived.conf for keepalived 2.2 or newer, and for 2.0 in a pod. The file needs mode 0600, because it contains the password.
 *
 * Source: kubeadm's "Options for Software Load Balancing", with these corrections:
 * - A failing check lowers the priority so much that every healthy machine ranks above every failing one. If all checks fail, as before the first API server
 *   runs, the first machine still holds the address.
 * - A separate check tests whether haproxy runs at all. So a machine without haproxy does not get the address even when all API servers are slow.
 * - By default the state changes after two checks, one second apart. The documentation's example waits half a minute.
 * - All machines start as BACKUP, so that a starting machine listens for the others before it takes the address. A MASTER would take it at once. `init_fail`
 *   prevents a machine from taking the address from a healthy holder before its own check has passed.
 * - `nopreempt` is not set, because a failing holder would keep the address for as long as it can send adverts.
 * - Peers are listed individually, because many networks do not forward multicast. Adverts of unlisted machines are ignored.
 */
export function keepalivedConfig(config: KeepalivedConfig): string {
  const self = check(config);
  const version6 = addressFamily(config.virtualIp) === 'IPv6';
  const elsewhere = config.interface !== config.heardOn;
  const hears = config.peers === 'unicast' ? unicast(self, config) : '';
  // keepalived can ignore adverts from unlisted peers. The static pod runs keepalived 2.0, where this needs `vrrp_check_unicast_src` in `global_defs`. With a
  // systemd service, keelson keeps `check_unicast_src` in `vrrp_instance` instead, because changing the configuration would restart the service.
  const checksSource = hears !== '' && config.runsAs === 'static-pod';
  const line = (ip: string): string =>
    `    ${ip}/${version6 ? 128 : config.prefixLength}${elsewhere ? ` dev ${config.interface}` : ''}\n`;
  // keepalived ignores an advert with other addresses than its own, and becomes a second holder. So further addresses stay out of the adverts.
  // `skip_check_adv_addr` lets the backups follow the holder when it is the first to advertise the new address.
  const lines = (config.furtherIps ?? []).map(line).join('');
  const further = lines === '' ? '' : `  virtual_ipaddress_excluded {\n${lines}  }\n  skip_check_adv_addr\n`;
  return `${MARK}
global_defs {
  router_id ${self.name}
  script_user root
  enable_script_security
${checksSource ? '  vrrp_check_unicast_src\n' : ''}}

${checked('check_haproxy', `${config.checkScript} listens`, config)}
${checked('check_apiserver', config.checkScript, config)}
vrrp_instance control-plane-endpoint {
  state BACKUP
  interface ${config.heardOn}
  virtual_router_id ${config.virtualRouterId}
  priority ${self.priority}
  advert_int ${config.advertSeconds}
${config.lastAdvert === true ? '  higher_prio_send_advert\n' : ''}${version6 ? '  native_ipv6\n' : ''}${hears}${version6 ? '' : authentication(config.authPass)}  virtual_ipaddress {
${line(config.virtualIp)}  }
${further}${elsewhere ? tracked(config.interface) : ''}  track_script {
    check_haproxy
    check_apiserver
  }
}
`;
}

/** Returns the configuration of one check. It sets `timeout`, because the default is the check interval, and one second is too short on a busy machine. */
function checked(name: string, script: string, { check, hosts }: KeepalivedConfig): string {
  return `vrrp_script ${name} {
  script "${script}"
  interval ${check.seconds}
  timeout ${Math.max(check.seconds, ANSWER_SECONDS + 1)}
  fall ${check.fall}
  rise ${check.rise}
  weight ${failureWeight(hosts)}
  init_fail
}
`;
}

/** Returns the setting that makes the machine release the virtual IP when this interface loses its link. */
function tracked(interfaceName: string): string {
  return `  track_interface {
    ${interfaceName}
  }
`;
}

/** Returns the weight of a failing check. It ensures that any healthy machine has a higher priority than any failing one. */
function failureWeight(hosts: readonly KeepalivedHost[]): number {
  const priorities = hosts.map((host) => host.priority);
  return Math.min(...priorities) - Math.max(...priorities) - 1;
}

/**
 * Returns the unicast settings with the machine's peers. A single machine has no peers and gets no settings, because keepalived would warn about them. That
 * machine sends its adverts by multicast.
 */
function unicast(self: KeepalivedHost, { hosts, runsAs }: KeepalivedConfig): string {
  const peers = hosts.filter((host) => host !== self).sort((a, b) => (a.name < b.name ? -1 : 1));
  if (peers.length === 0) return '';
  return `  unicast_src_ip ${self.address}
${runsAs === 'service' ? '  check_unicast_src\n' : ''}  unicast_peer {
${peers.map((peer) => `    ${peer.address}\n`).join('')}  }
`;
}

/** Returns the addresses of the other machines from a configuration that keelson has written. Returns none for any other configuration. */
export function keepalivedPeers(config: string): readonly string[] {
  const [, list = ''] = (hasMark(config) && /^ {2}unicast_peer \{\n([^}]*)\}/m.exec(config)) || [];
  return list.split(/\s+/).filter((word) => word !== '');
}

/** Returns the virtual IPs in a configuration that keelson has written. The first one is in the adverts. */
export function keepalivedAddresses(config: string): readonly string[] {
  return config.match(/(?<=^ {4})[\da-f.:]+(?=\/\d)/gim) ?? [];
}

function authentication(password: string): string {
  return `  authentication {
    auth_type PASS
    auth_pass ${password}
  }
`;
}

/**
 * Validates the configuration, and returns this machine's entry. Throws if the configuration is invalid, which means a bug in keelson. keepalived would
 * silently accept most such mistakes, and the virtual IP would end up on several machines or on none.
 */
function check(config: KeepalivedConfig): KeepalivedHost {
  const self = config.hosts.find((host) => host.name === config.self);
  if (self === undefined) throw new Error(`${config.self} is not among the machines of its own group`);
  const priorities = config.hosts.map((host) => host.priority);
  if (new Set(priorities).size !== priorities.length) throw new Error('two machines have the same priority');
  if (priorities.some((priority) => !Number.isInteger(priority) || priority < 2 || priority > 254)) {
    throw new Error('a priority is not between 2 and 254');
  }
  if (!/^[A-Za-z0-9]{1,8}$/.test(config.authPass))
    throw new Error('the password is not one to eight letters and digits');
  const family = addressFamily(config.virtualIp);
  if (config.peers === 'unicast' && config.hosts.some((host) => addressFamily(host.address) !== family)) {
    throw new Error(`the virtual IP is ${family}, and not every machine’s address is`);
  }
  return self;
}

/** The text of this script must not change: after any change the next apply would replace the pod of every keepalived, or reload its service. */
const CHECK_SCRIPT = wholeShellFile(import.meta.url, './check-apiserver.sh');

/**
 * Returns check_apiserver.sh, which checks whether this machine's haproxy forwards to a healthy API server. Given the argument `listens`, or if curl is
 * missing, the script only checks whether haproxy listens. It uses `ss` for that, or curl if `ss` is missing: keepalived's package depends on `ss`, but some
 * images lack it. The file must have mode 0755 and belong to root, because keepalived runs no script that another user could change. Source: kubeadm's "Options
 * for Software Load Balancing".
 */
export function checkApiserverScript(config: { families: 'ipv4' | 'ipv6' | 'both'; port: number }): string {
  // The name "localhost" is not used, because its address depends on the machine's resolver.
  const url = `https://${urlHost(config.families === 'ipv6' ? '::1' : '127.0.0.1')}:${config.port}/healthz`;
  const values: Readonly<Record<string, string | number>> = { URL: url, PORT: config.port, SECONDS: ANSWER_SECONDS };
  return CHECK_SCRIPT.replace(/@([A-Z]+)@/g, (_mark, name: string) => String(values[name]));
}

export interface KeepalivedPod {
  image: string;
  configPath: string;
  scriptPath: string;
  /** The digest of the configuration and the check script. When either changes, the kubelet replaces the pod, which then reads the new files. */
  configDigest: string;
}

/**
 * Returns keepalived's static pod, which uses the host network. Source: kubeadm's guide "Options for Software Load Balancing".
 * The health check script is mounted at the same path as on the machine, because keepalived.conf refers to that path. As in the guide, all files are mounted
 * writable, because the image runs a start-up script of its own.
 */
export function keepalivedPod(pod: KeepalivedPod): string {
  return staticPod({
    name: 'keepalived',
    configDigest: pod.configDigest,
    container: {
      image: pod.image,
      securityContext: { capabilities: { add: ['NET_ADMIN', 'NET_BROADCAST', 'NET_RAW'] } },
    },
    files: [
      { name: 'config', path: pod.configPath, mountPath: '/usr/local/etc/keepalived/keepalived.conf', readOnly: false },
      { name: 'check', path: pod.scriptPath, mountPath: pod.scriptPath, readOnly: false },
    ],
  });
}
