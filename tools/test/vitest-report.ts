/** The counts of one run of vitest. A run is good only when all its cases ran and passed. */
export interface Tally {
  readonly passed: number;
  readonly failed: number;
  /** Cases that were found and not run. The caller decides what that means, but never counts them as passed. */
  readonly skipped: number;
  /** One line for each case that did not pass. */
  readonly problems: readonly string[];
}

/** The part of vitest's JSON report that is read here. */
interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly message?: string;
    readonly startTime: number;
    readonly endTime: number;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly duration?: number;
    }[];
  }[];
}

/** Counts a report. `text` is undefined when vitest wrote none; `code` is its exit status. Only cases that match `only` count. */
export function tallyOf(text: string | undefined, code: number, what: string, only = ''): Tally {
  const report = parse(text);
  if (report === undefined)
    return { passed: 0, failed: 1, skipped: 0, problems: [`${what}: ended without a report, exit status ${code}`] };
  let passed = 0;
  let failed = 0;
  let skipped = 0;
  const problems: string[] = [];
  for (const file of report.testResults) {
    const before = failed;
    for (const { status, fullName } of file.assertionResults.filter((one) => new RegExp(only).test(one.fullName))) {
      if (status === 'passed') {
        passed += 1;
        continue;
      }
      if (status === 'failed') failed += 1;
      else skipped += 1;
      problems.push(`${file.name}: ${fullName}: ${status}`);
    }
    // A file that cannot be loaded, or whose preparation fails, has no failed case.
    if (file.status === 'failed' && failed === before) {
      failed += 1;
      problems.push(`${file.name}: ${firstLine(file.message)}`);
    }
  }
  if (failed === 0 && (code !== 0 || passed + skipped === 0)) {
    failed += 1;
    problems.push(`${what}: exit status ${code}, ${passed + skipped} cases, none of them failed`);
  }
  return { passed, failed, skipped, problems };
}

/** Returns the times of the files and cases that took a second or more. */
export function timesOf(text: string | undefined) {
  const all = (parse(text)?.testResults ?? []).flatMap(({ name, status, startTime, endTime, assertionResults }) => [
    { kind: 'file' as const, name, status, ms: endTime - startTime },
    ...assertionResults.map(({ fullName, status, duration = 0 }) => ({
      kind: 'case' as const,
      name: `${name}: ${fullName}`,
      status,
      ms: duration,
    })),
  ]);
  return all.filter(({ ms }) => ms >= 1000);
}

export function sum(tallies: readonly Tally[]): Tally {
  return tallies.reduce((total, tally) => ({
    passed: total.passed + tally.passed,
    failed: total.failed + tally.failed,
    skipped: total.skipped + tally.skipped,
    problems: [...total.problems, ...tally.problems],
  }));
}

function parse(text: string | undefined): Report | undefined {
  try {
    const report = JSON.parse(text ?? '') as Partial<Report>;
    return Array.isArray(report.testResults) ? (report as Report) : undefined;
  } catch {
    return undefined;
  }
}

function firstLine(text: string | undefined): string {
  return text?.trim().split('\n')[0] || 'failed without a message';
}
