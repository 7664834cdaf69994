import type { KeyId } from './history.ts';

/** A person, group or program that cluster.yaml lists. */
export interface Person {
  /** The list: `spec.vault.recipients` or `spec.access.admins`. */
  list: 'recipients' | 'admins';
  /** A recipient's public key, or an administrator's name as cluster.yaml writes it. */
  id: string;
  /** A recipient's name, if cluster.yaml had one. */
  name?: string;
}

/**
 * The record that somebody was removed from a list, and of what they may have copied. That is the same for both lists: a recipient had the vault, and an
 * administrator could read the control planes' files through a privileged pod.
 */
export interface Removal extends Person {
  /** ISO 8601. */
  at: string;
  keys: readonly KeyId[];
  /** The digests of the backup targets' credentials. */
  credentials: readonly string[];
  /** Set when a run has listed the person again. Another removal then covers the keys of that time. */
  returned?: true;
}
