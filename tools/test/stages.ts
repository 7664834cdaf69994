/** A check outside of vitest. It passes or fails as a whole, and counts as one. */
export interface Stage {
  readonly name: string;
  readonly argv: readonly string[];
}

/** The exit status of a stage that needs a program which this computer does not have. */
export const NOT_RUN = 69;

export const stages: readonly Stage[] = [
  { name: 'types', argv: ['tsc', '--noEmit', '-p', '.'] },
  { name: 'format and lint', argv: ['biome', 'check', '--error-on-warnings', '.'] },
  { name: 'lint with types', argv: ['oxlint', '--type-aware'] },
  { name: 'shell scripts', argv: ['node', 'tools/shellcheck.ts'] },
  { name: 'import law', argv: ['node', 'tools/import-law.ts'] },
  { name: 'generated files', argv: ['node', 'tools/generate.ts', '--check'] },
  { name: 'generated etcd client', argv: ['node', 'tools/etcd-client.ts'] },
  { name: 'dead code', argv: ['knip', '--no-progress', '--no-config-hints'] },
];

/** Several long tests need the library with its declarations, and would build it at the same time. */
export const build: Stage = { name: 'build', argv: ['node', 'tools/build.ts'] };
