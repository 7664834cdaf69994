/** Parallel tasks that succeed or fail together. */
export interface Together {
  /** This signal is aborted when the caller aborts, or when the first task fails. */
  readonly signal: AbortSignal;
  /** Like `Promise.all`, but the first failure aborts the other tasks. The error is thrown only after all tasks have ended. */
  readonly all: <T>(works: readonly Promise<T>[]) => Promise<T[]>;
}

export function together(signal: AbortSignal): Together {
  const failed = new AbortController();
  return {
    signal: AbortSignal.any([signal, failed.signal]),
    all: async (works) => {
      try {
        return await Promise.all(works);
      } catch (error) {
        failed.abort(error);
        await Promise.allSettled(works);
        // Throws the first failure, which is not always `error`. All calls of `all` share one abort signal. If a task of another call has failed first, `error`
        // may be only a result of that abort.
        throw failed.signal.reason;
      }
    },
  };
}
