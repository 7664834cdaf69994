/** The sizes of the clusters whose machines are addresses of one sshd. */
export const fleets = [100, 300, 1000] as const;

/** These commands are measured on a large cluster. `upgrade` stands for the checks before its drains. */
export const LARGE_READS = ['status', 'production', 'upgrade'] as const;
