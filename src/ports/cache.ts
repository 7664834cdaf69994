/**
 * A cached text on the user's computer, which may be lost at any time. Neither call ever rejects: `read` returns null for an unreadable text, and `write`
 * ignores a failure.
 */
export interface Cache {
  readonly read: () => Promise<string | null>;
  readonly write: (text: string) => Promise<void>;
}
