import { type DerNode, derChildren, readDer } from './der.ts';
import { parseIp, unmapIpv4 } from './ip.ts';

// Name constraints (RFC 5280, 4.2.1.10) as Go's crypto/x509 reads them (parseNameConstraintsExtension and constraints.go). Go does not know constraints on
// directory names.

interface Subtrees {
  dns: readonly string[];
  /** IP ranges. Each consists of an address followed by its mask. */
  ips: readonly Uint8Array[];
  /** The ASN.1 tags of the constraints that Go does not know, such as those on directory names. */
  others: readonly number[];
}

export interface NameConstraints {
  /** The permitted names. If a kind of name (DNS or IP) has entries here, all other names of that kind are refused. */
  permitted: Subtrees;
  excluded: Subtrees;
}

/** The tag of a directory name. A certificate's subject is such a name. */
export const DIRECTORY_NAME = 0xa4;

/** Parses the name constraints extension. Throws on constraints that Go cannot parse, because Go then refuses the whole certificate. */
export function readNameConstraints(value: Uint8Array): NameConstraints {
  const parts = derChildren(readDer(value));
  const [permitted, excluded] = [0xa0, 0xa1].map((tag) =>
    parts.filter((part) => part.tag === tag).flatMap(derChildren),
  );
  if (permitted === undefined || excluded === undefined || permitted.length + excluded.length === 0)
    throw new Error('name constraints that constrain nothing');
  return { permitted: readSubtrees(permitted), excluded: readSubtrees(excluded) };
}

/** Returns the leaf's names that the constraints do not allow. */
export function refusedNames(
  { permitted, excluded }: NameConstraints,
  { dns, ips }: { dns: readonly string[]; ips: readonly string[] },
): string[] {
  return [
    ...dns.filter(
      (name) =>
        (permitted.dns.length > 0 && !permitted.dns.some((tree) => isBelow(name, tree))) ||
        excluded.dns.some((tree) => isBelow(name, tree) || mayBecome(name, tree)),
    ),
    ...ips.filter((text) => {
      const ip = unmapIpv4(parseIp(text) ?? new Uint8Array());
      const within = (net: Uint8Array): boolean => isWithin(ip, net);
      return (permitted.ips.length > 0 && !permitted.ips.some(within)) || excluded.ips.some(within);
    }),
  ];
}

/** Whether a DNS name is within a subtree. Both `a.example` and `example` are within `example`, but only `a.example` is within `.example`. */
function isBelow(name: string, tree: string): boolean {
  const [n, t] = [name.toLowerCase(), tree.toLowerCase()];
  return t === '' || n === t || n.endsWith(t.startsWith('.') ? t : `.${t}`);
}

/** Whether `name` is a wildcard that also matches the excluded name `tree`. */
function mayBecome(name: string, tree: string): boolean {
  const parent = (text: string): string => text.slice(text.indexOf('.')).toLowerCase();
  return name.startsWith('*.') && tree.includes('.') && parent(name) === parent(tree);
}

function isWithin(ip: Uint8Array, net: Uint8Array): boolean {
  if (net.length !== 2 * ip.length) return false;
  return ip.every((byte, n) => ((byte ^ (net[n] ?? 0)) & (net[ip.length + n] ?? 0)) === 0);
}

function readSubtrees(trees: readonly DerNode[]): Subtrees {
  const bases = trees.map((tree) => {
    const [base] = derChildren(tree);
    if (base === undefined) throw new Error('a subtree without a name');
    return base;
  });
  const texts = (tag: number): string[] => bases.filter((base) => base.tag === tag).map(readDomain);
  // These two calls only throw if a constraint on mail addresses or URIs is malformed. Their results are not needed, because keelson's certificates contain
  // neither kind of name.
  texts(EMAIL);
  texts(URI);
  const ips = bases.filter((base) => base.tag === IP).map(({ content }) => content);
  if (!ips.every(isNetwork)) throw new Error('an invalid address range');
  return {
    dns: texts(DNS),
    ips,
    others: bases.map(({ tag }) => tag).filter((tag) => ![EMAIL, DNS, URI, IP].includes(tag)),
  };
}

const [EMAIL, DNS, URI, IP] = [0x81, 0x82, 0x86, 0x87];

function readDomain({ tag, content }: DerNode): string {
  const text = new TextDecoder('latin1').decode(content);
  const domain = tag === EMAIL ? text.slice(text.indexOf('@') + 1) : text;
  if (domain !== '' && !/^\.?[!-\-/-~]+(?:\.[!-\-/-~]+)*$/.test(domain)) throw new Error('an invalid domain');
  return text;
}

function isNetwork(net: Uint8Array): boolean {
  if (net.length !== 8 && net.length !== 32) return false;
  const bits = Array.from(net.subarray(net.length / 2), (byte) => byte.toString(2).padStart(8, '0')).join('');
  return /^1*0*$/.test(bits);
}
