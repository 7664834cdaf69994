import { parseJson } from '../../model/fields.ts';
import { plainText, shortened } from '../../model/text.ts';
import { textAt } from '../../render/fields.ts';
import { discover, type Get, PAGE, pagePath, reasonIn, type Served } from '../backup-copy/resources.ts';
import { itemsOf, mapAt } from '../backup-copy/stored.ts';
import type { DrillFindings, NotTested, Unread } from './report.ts';

/** The server decrypts and decodes each object for a table, but sends only its row. So no Secret's data leaves the machine. */
const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io';
/** Each unreadable object costs a request, and a lost key makes thousands of them. */
const MOST_UNREAD = 200;

interface Reading {
  get: Get;
  /** The resources that a KMS provider encrypts, as an EncryptionConfiguration names them. */
  kms: readonly string[];
  /** Receives the number of objects so far, after each page. */
  progress?: (objects: number, resource: string) => void;
}

/** Lists every resource of a backup's copy in pages, and keeps nothing but counts and what could not be read. */
export async function readAll({ get, kms, progress }: Reading): Promise<DrillFindings> {
  const { resources, aggregated, unserved } = await discover(get);
  const counts: Record<string, number> = {};
  const unread: Unread[] = [];
  const notTested: NotTested[] = [
    ...aggregated.map((what) => ({ what, because: 'aggregated', why: WHY.aggregated }) as const),
    ...unserved.map((what) => ({ what, because: 'unserved', why: WHY.unserved }) as const),
  ];
  let objects = 0;
  for (const resource of resources) {
    const what = fullName(resource);
    counts[what] = 0;
    const isKms = [what, `*.${resource.group}`, '*.*'].some((one) => kms.includes(one));
    const excused = new Set<keyof typeof WHY>(resource.hasWebhook ? ['conversion-webhook'] : []);
    let failures = 0;
    for await (const found of pagesOf(get, resource)) {
      if (typeof found === 'number') {
        counts[what] += found;
        objects += found;
        progress?.(objects, what);
      } else if (found.cause === 'conversion' && resource.hasWebhook) break;
      else if (found.cause === 'key' && isKms) {
        excused.add('kms');
        break;
      } else if (failures++ < MOST_UNREAD) unread.push({ resource: what, ...found.unread });
      else {
        unread.push({
          resource: what,
          cause: 'other',
          why: `more than ${MOST_UNREAD} are unreadable, so the rest was not tried`,
        });
        break;
      }
    }
    for (const because of excused) notTested.push({ what, because, why: WHY[because] });
  }
  return { objects, counts: Object.fromEntries(Object.entries(counts).filter(([, n]) => n > 0)), unread, notTested };
}

const WHY = {
  aggregated: 'another server provides this API, and does not run in the copy',
  unserved: 'the API server serves no version of this CustomResourceDefinition',
  'conversion-webhook':
    'the conversion webhook does not run in the copy, so only objects of the storage version are read, up to the first other one',
  kms: 'the KMS plug-in does not run in the copy, so reading ends at the first object that it has encrypted',
} as const;

function fullName({ name, group }: Served): string {
  return group === '' ? name : `${name}.${group}`;
}

interface Failure {
  cause: Unread['cause'] | 'conversion';
  unread: Omit<Unread, 'resource'>;
}

/** Yields the size of each page, and each failure. One unreadable object fails its whole page, so the pages shrink to one object, and then grow again. */
async function* pagesOf(get: Get, resource: Served): AsyncGenerator<number | Failure> {
  let [limit, next] = [PAGE, ''];
  for (;;) {
    const { status, body } = await get(`${pagePath(resource, limit, next)}&includeObject=None`, TABLE);
    const answer = parseJson(body);
    if (status === 200) {
      yield itemsOf(mapAt(answer).rows).length;
      next = textAt(answer, ['metadata', 'continue']) ?? '';
      if (next === '') return;
      limit = Math.min(PAGE, limit * 2);
    } else if (limit > 1) limit = 1;
    else {
      const message = textAt(answer, ['message']) ?? '';
      const name = nameIn(answer, message, resource);
      yield failureOf(message, reasonIn(body), name, next);
      if (name === undefined || after(name) === next) return;
      next = after(name);
    }
  }
}

/**
 * Returns `NAMESPACE/NAME` or `NAME` from the etcd key in an error. Since 1.37 every such error has the key as a field. Before that, only the message of a failed
 * decryption has it: GetList in k8s.io/apiserver/pkg/storage/etcd3/store.go.
 */
function nameIn(answer: unknown, message: string, { namespaced }: Served): string | undefined {
  const [cause] = itemsOf(mapAt(answer, 'details').causes);
  const key = textAt(cause, ['field']) ?? /unable to transform key "([^"]+)"/.exec(message)?.[1];
  return key
    ?.split('/')
    .slice(namespaced ? -2 : -1)
    .join('/');
}

function failureOf(message: string, reason: string, name: string | undefined, next: string): Failure {
  const isKey = /unable to transform key|not transformable/.test(message);
  const cause = isKey ? 'key' : 'other';
  const why = isKey ? 'no known key decrypts it' : reason;
  const before = textAt(parseJson(Buffer.from(next, 'base64url').toString()), ['start'])?.replace(/\0$/, '');
  const place = before === undefined ? 'the first object' : `the object after ${shortened(plainText(before), 300)}`;
  return {
    cause: message.includes('conversion webhook') ? 'conversion' : cause,
    unread:
      name === undefined
        ? { cause, why: `${place} is unreadable, so the rest was not tried: ${why}` }
        : { name: plainText(name), cause, why },
  };
}

/** Returns the token that continues a list after this object. Upstream calls its form a public API, and `rv: -1` means the latest revision: storage/continue.go. */
function after(name: string): string {
  return Buffer.from(JSON.stringify({ v: 'meta.k8s.io/v1', rv: -1, start: `${name}\0` })).toString('base64url');
}
