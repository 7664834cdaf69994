/** Simulates data corruption. Tests choose the affected members by their ids. */
export class SimCorruption {
  alarm = false;
  /** The log line with which a member exits if it cannot read its data. */
  lastLine = 'walpb: crc mismatch';
  readonly #members = new Set<string>();
  readonly #unreadable = new Map<string, 'wal' | 'database'>();

  /** Makes a member's data unreadable, so that the member exits at every start from now on. A damaged WAL leaves the database readable. */
  damage(memberId: string, part: 'wal' | 'database' = 'database'): void {
    this.#unreadable.set(memberId, part);
  }

  /** Makes the data of all members readable again. */
  heal(): void {
    this.#unreadable.clear();
  }

  isUnreadable(memberId: string): boolean {
    return this.#unreadable.has(memberId);
  }

  hasDatabase(memberId: string): boolean {
    return this.#unreadable.get(memberId) !== 'database';
  }

  /** Makes a member's data differ from that of the others. etcd raises the CORRUPT alarm if it notices that, and then refuses writes. */
  spoil(memberId: string, isNoticed = true): void {
    this.#members.add(memberId);
    this.alarm = isNoticed;
  }

  /** Returns the hash of a member's data. Healthy members all get the same value, derived from `right`; each corrupt member gets a different one. */
  hash(memberId: string, right: number): number {
    return right + 1 + [...this.#members].indexOf(memberId);
  }
}
