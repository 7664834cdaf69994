import { expect, it } from 'vitest';
import { crashReason, serviceError } from './exit-reason.ts';

const SKIPPED =
  'time="2026-01-01T00:00:00Z" level=info msg="skip loading plugin" error="devmapper not configured: skip plugin" id=io.containerd.snapshotter.v1.devmapper';
const EXITED = 'containerd.service: Main process exited, code=exited, status=2/INVALIDARGUMENT';

it.each([
  [[SKIPPED, 'panic: invalid freelist page: 0, page type is unknown<00>', EXITED], /^panic: invalid freelist page/],
  [[SKIPPED, EXITED], /Main process exited/],
])('a panic explains why a service exits, and an info line never does: %#', (lines, reason) => {
  expect(serviceError(lines)).toMatch(reason);
});

const OLD = 'E0102 08:00:00.1 1 kubelet.go:1] "an error of the last run"';
const EXEC = 'Failed at step EXEC spawning /usr/bin/kubelet: Exec format error';
const DUMPED = 'Main process exited, code=dumped, status=11/SEGV';

it.each([
  [[OLD, `kubelet.service: ${EXEC}`, 'kubelet.service: Main process exited, code=exited, status=203/EXEC'], EXEC],
  [[OLD, `kubelet.service: ${DUMPED}`], DUMPED],
  [[OLD, 'panic: invalid checkpoint'], 'panic: invalid checkpoint'],
  [['panic: invalid checkpoint', OLD], null],
])('a kubelet that ends without an error of its own is quoted by its journal: %j', (lines, reason) => {
  expect(crashReason(lines)).toBe(reason);
});
