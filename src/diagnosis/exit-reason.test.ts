import { expect, it } from 'vitest';
import { serviceError } from './exit-reason.ts';

const SKIPPED =
  'time="2026-01-01T00:00:00Z" level=info msg="skip loading plugin" error="devmapper not configured: skip plugin" id=io.containerd.snapshotter.v1.devmapper';
const EXITED = 'containerd.service: Main process exited, code=exited, status=2/INVALIDARGUMENT';

it.each([
  [[SKIPPED, 'panic: invalid freelist page: 0, page type is unknown<00>', EXITED], /^panic: invalid freelist page/],
  [[SKIPPED, EXITED], /Main process exited/],
])('a panic explains why a service exits, and an info line never does: %#', (lines, reason) => {
  expect(serviceError(lines)).toMatch(reason);
});
