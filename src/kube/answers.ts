import { isMap, parseJson } from '../model/fields.ts';
import type { KubeKind, KubeObject } from '../model/kube-object.ts';
import { plainText } from '../model/text.ts';
import type { KubeRefused } from '../ports/kube-api.ts';
import type { Mask } from './body.ts';
import type { Answer } from './link.ts';

/** The API server's explanation of an error, from its `Status` object. Missing fields are empty strings, but `message` is never empty. */
export interface Said {
  reason: string;
  message: string;
  /** The object that the error is about. In a 404 answer, an empty `name` means that the API server does not serve this kind of resource at all. */
  about: { kind: string; name: string };
  causes: readonly { reason: string; message: string }[];
}

export type Json = Readonly<Record<string, unknown>>;

/** Parses a JSON object. Returns null when the text is not one. */
export function jsonOf(text: string): Json | null {
  const value = parseJson(text);
  return isMap(value) ? value : null;
}

const MAX_MESSAGE = 2000;

export function saidBy(answer: Answer, mask: Mask = (text) => text): Said {
  const status = jsonOf(answer.text);
  const clean = (text: string): string => plainText(mask(text), MAX_MESSAGE);
  if (status === null || status.kind !== 'Status') {
    const isText = answer.headers['content-type']?.startsWith('text/plain') === true;
    const words = isText ? clean(answer.text) : '';
    return { reason: '', message: words || `HTTP status ${answer.status}`, about: { kind: '', name: '' }, causes: [] };
  }
  const details = isMap(status.details) ? status.details : {};
  const causes = Array.isArray(details.causes) ? details.causes.filter(isMap) : [];
  return {
    reason: textOf(status.reason),
    message: clean(textOf(status.message)) || `HTTP status ${answer.status}`,
    about: { kind: textOf(details.kind), name: textOf(details.name) },
    causes: causes.map((cause) => ({ reason: textOf(cause.reason), message: clean(textOf(cause.message)) })),
  };
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

export function refused(answer: Answer, mask?: Mask): KubeRefused {
  const { reason, message } = saidBy(answer, mask);
  return { is: 'refused', status: answer.status, reason, message, ...retryAfter(answer) };
}

/** Reads `Retry-After`. The API always sends seconds, never a date. */
export function retryAfter({ headers }: Answer): { retryAfterSeconds?: number } {
  const given = headers['retry-after'];
  return given !== undefined && /^\d{1,6}$/.test(given) ? { retryAfterSeconds: Number(given) } : {};
}

/** Reads the `Warning` headers, which Node joins with commas. Each has the form `299 - "TEXT"`. */
export function warningsIn({ headers }: Answer, mask: Mask): { warnings?: readonly string[] } {
  const warnings = [...(headers.warning ?? '').matchAll(/299 \S+ "((?:[^"\\]|\\.)*)"/g)].map(([, text = '']) =>
    plainText(mask(text.replaceAll(/\\(.)/g, '$1')), MAX_MESSAGE),
  );
  return warnings.length === 0 ? {} : { warnings };
}

/** Whether a disruption budget forbids the eviction. The status 429 alone does not prove this, because an overloaded server also sends it. */
export function isBudget(said: Said): boolean {
  return said.causes.some(({ reason }) => reason === 'DisruptionBudget');
}

/** Returns the server's message, followed by the disruption budget's own message, which is more precise. */
export function budgetMessage(said: Said): string {
  const causes = said.causes.filter(({ reason, message }) => reason === 'DisruptionBudget' && message !== '');
  return [said.message, ...causes.map(({ message }) => message)].join(' ');
}

/** Returns `value` as an API object, or null if it is not one. Items of a list have no `apiVersion` and `kind`, so these default to those of `asked`. */
export function objectOf(value: unknown, asked: KubeKind): KubeObject | null {
  if (!isMap(value)) return null;
  const { apiVersion = asked.apiVersion, kind = asked.kind, metadata } = value;
  if (typeof apiVersion !== 'string' || typeof kind !== 'string' || !isMap(metadata)) return null;
  if (typeof metadata.name !== 'string') return null;
  return { ...value, apiVersion, kind, metadata: { ...metadata, name: metadata.name } };
}
