import type { PackageManager } from '../state/software/lacking-programs.ts';
import type { Cause } from './component-cause.ts';

/** Where a package repository is used and configured. Error messages quote these names. */
interface Place {
  manager: PackageManager;
  /** The machine that uses the repository. */
  host: string;
  /** The setting that contains the repository's URL. */
  url: string;
  /** The setting that contains the repository's signing key. */
  key: string;
}

const AGAIN = 'then run the same command again.';

/** For each package manager, the settings that a message may advise the user to correct. */
const PLACES = {
  apt: {
    shown: 'apt-config dump Acquire shows it',
    proxy: 'Acquire::http::Proxy',
    login: 'with a user and password in /etc/apt/auth.conf.d',
    trust: 'into /usr/local/share/ca-certificates on HOST and run update-ca-certificates there',
  },
  dnf: {
    shown: 'proxy in /etc/dnf/dnf.conf, or http_proxy',
    proxy: 'proxy in /etc/dnf/dnf.conf',
    login: 'with username and password in its section of /etc/yum.repos.d',
    trust: 'into /etc/pki/ca-trust/source/anchors on HOST and run update-ca-trust there',
  },
} as const;

/**
 * Known error messages of apt 2.4 to 3.1, and of dnf as extracted by `dnf-words.ts`. The first pattern that matches is used. `found` is the text that the
 * pattern's group has captured.
 */
const KNOWN: readonly { form: RegExp; cause: (place: Place, found: string) => Cause }[] = [
  {
    form: /^407 |response from proxy|response 407|HTTP code 407/,
    cause: ({ host, manager }) => ({
      message: `the proxy that ${manager} uses refuses the request`,
      action: `Correct ${manager}’s proxy on ${host}, its user and password too (${PLACES[manager].shown}), ${AGAIN}`,
    }),
  },
  {
    form: /resolv(?:e|ing) (?:'|host: )([^'\]]+)/,
    cause: ({ host }, name) => ({
      message: `${host} cannot resolve the name ${name}`,
      action: `Check that ${host} has a name server that knows ${name} (getent hosts ${name} asks it), ${AGAIN}`,
    }),
  },
  {
    form: /connect to (\S+) .*Connection refused/,
    cause: ({ host }, address) => ({
      message: `${address} refuses the connection`,
      action: `Check that a server listens at ${address}, and that no firewall rejects ${host}, ${AGAIN}`,
    }),
  },
  {
    form: /certificate|SSL|TLS|handshake/i,
    cause: ({ host, manager }) => ({
      message: `${host} does not trust the server’s TLS certificate`,
      action: `Put the certificate of its CA ${PLACES[manager].trust.replace('HOST', host)}; where the CA is known, compare the machine’s clock. Then run the same command again.`,
    }),
  },
  {
    form: /timed out|Connection failed|No route to host|unreachable|onnect to|initiate the connection|Error reading from server/,
    cause: ({ host, manager }) => ({
      message: `it does not answer ${host}`,
      action: `Check that ${host} reaches it: routes, firewalls, or a proxy that ${manager} must use (${PLACES[manager].proxy}), ${AGAIN}`,
    }),
  },
  {
    form: /^(40[13] .*?)(?: \[|$)/,
    cause: ({ host, manager }, answer) => ({
      message: `it answers ${answer}`,
      action: `Check that the repository allows access from ${host}: by its address, or ${PLACES[manager].login}, ${AGAIN}`,
    }),
  },
  {
    form: /^4\d\d |Release file$/,
    cause: ({ url }) => ({
      message: 'there is no such repository at this address (404)',
      action: `Correct ${url}, ${AGAIN}`,
    }),
  },
  {
    form: /^(5\d\d .*?)(?: \[|$)/,
    cause: (_place, answer) => ({
      message: `it answers ${answer}`,
      action: 'Run the same command again when the server works, or use another mirror.',
    }),
  },
  {
    form: /^expired \(invalid since (.+)\)/,
    cause: ({ host }, since) => ({
      message: `its Release file expired ${since} ago by the clock of ${host}`,
      action: `Compare the clock of ${host} (timedatectl). If the clock is right, this mirror is not kept up to date: use another one, ${AGAIN}`,
    }),
  },
  {
    form: /^not valid yet \(invalid for another (.+)\)/,
    cause: ({ host }, another) => ({
      message: `its Release file is from the future: the clock of ${host} is ${another} behind it`,
      action: `Set the clock of ${host} (timedatectl), ${AGAIN}`,
    }),
  },
  {
    form: /(?:NO_PUBKEY|Missing key) (\w+)/,
    cause: ({ key }, id) => ({
      message: `it is signed with the key ${id}, which is not the one that apt has for it (NO_PUBKEY)`,
      action: `Download the current key of the repository and save it in ${key}, ${AGAIN}`,
    }),
  },
  {
    form: /EXPKEYSIG|Expired on /,
    cause: ({ key }) => ({
      message: 'its signing key has expired',
      action: `Download the current key of the repository and save it in ${key}, ${AGAIN}`,
    }),
  },
  {
    form: /Clearsigned file|Signed file|parser error/,
    cause: ({ host }) => ({
      message: 'the answer is not from the repository: it may be a proxy’s login page',
      action: `Check what ${host} receives from that URL, ${AGAIN}`,
    }),
  },
  {
    form: /signed|signature|sqv|gpgv/i,
    cause: ({ key }) => ({
      message: 'its signature is missing or invalid',
      action: `Check that the key in ${key} is current and has not expired, ${AGAIN}`,
    }),
  },
  {
    form: /unexpected size|Hash Sum mismatch|checksum doesn't match/,
    cause: () => ({
      message: 'its files do not match: the repository is being updated, or a caching proxy has stale files',
      action: 'Run the same command again in a few minutes.',
    }),
  },
  {
    form: /^(changed its .+)$/,
    cause: ({ host }, change) => ({
      message: `it ${change}`,
      action: `If that is right, accept it on ${host}: apt-get update --allow-releaseinfo-change, ${AGAIN}`,
    }),
  },
];

/** Returns why apt or dnf cannot use a repository, with advice. */
export function repositoryCause(why: string, place: Place): Cause {
  for (const { form, cause } of KNOWN) {
    const match = form.exec(why);
    if (match !== null) return cause(place, match[1] ?? '');
  }
  return { message: why, action: `Fix the error that ${place.manager} reports on ${place.host}, ${AGAIN}` };
}
