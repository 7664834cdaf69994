const SEPARATOR = '\n';

/**
 * Joins a problem and its advice in one string, because a zod check can have only one message. {@link unsay} separates them again. The user sees
 * `spec.ssh.user: <wrong>; <action>`.
 */
export function withAdvice(wrong: string, action: string): string {
  return `${wrong}${SEPARATOR}${action}`;
}

/** Splits a string that {@link withAdvice} has joined into message and advice. Returns null for zod's own messages. */
export function unsay(text: string): { message: string; action: string } | null {
  const at = text.indexOf(SEPARATOR);
  return at < 0 ? null : { message: text.slice(0, at), action: text.slice(at + 1) };
}
