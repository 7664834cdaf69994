import { createHash } from 'node:crypto';

const REDACTED = '[redacted]';

/**
 * Text that must never be shown: private keys, passwords, age identities. It prints as `[redacted]` in templates, JSON and `util.inspect`. Only adapters, such
 * as src/host and src/vault, may call {@link reveal} to get the text. `npm run law` checks this rule.
 */
export class Secret {
  readonly #value: string;

  constructor(value: string) {
    this.#value = value;
  }

  static valueOf(secret: Secret): string {
    return secret.#value;
  }

  /** Returns a new secret that consists of `text` followed by this secret. An example is a certificate followed by its key. */
  after(text: string): Secret {
    return new Secret(`${text}${this.#value}`);
  }

  /** Joins texts and secrets to one secret. */
  static join(parts: readonly (string | Secret)[]): Secret {
    return new Secret(parts.map((part) => (part instanceof Secret ? part.#value : part)).join(''));
  }

  /** Returns the digest by which a file with this text is recognised. Use it only for random keys: a password can be guessed from its digest. */
  sha256(): string {
    return createHash('sha256').update(this.#value).digest('hex');
  }

  /** Whether the secret is a single line that is not empty, as a password is. */
  isOneLine(): boolean {
    return /^[^\p{Cc}\ufffd]+$/u.test(this.#value);
  }

  /** Returns the text encoded for the user part of a URL, and safe within a shell's single quotes. */
  forUrl(): Secret {
    return new Secret(encodeURIComponent(this.#value).replaceAll("'", '%27'));
  }

  /** Returns the text in base64, as in a Kubernetes Secret. */
  base64(): Secret {
    return new Secret(Buffer.from(this.#value).toString('base64'));
  }

  toString(): string {
    return REDACTED;
  }

  toJSON(): string {
    return REDACTED;
  }

  [Symbol.for('nodejs.util.inspect.custom')](): string {
    return REDACTED;
  }
}
