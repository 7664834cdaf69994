import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { errorCodes } from '../../src/model/codes.ts';

// No message may advise a reset or a wipe while the machine may hold the last copy of a key or of data. So each message
// with such advice is listed here, with the reason why nothing of value is lost.

const WIPES = /\b(?:run|with|then) (?:kubeadm|keelson) reset\b|\bwipe the\b|\breset it\b/i;
const OF_OTHERS = 'the machine is no member of this cluster, and holds nothing of it';
const NEVER_USED = 'the first apply has not ended, so the cluster has no data';
const ASKED_FOR = 'the user has asked for a reset';

const CODES: Readonly<Record<string, string>> = {
  'kubeadm.expired': 'the message says whether the machine has data',
  'check.foreign-node': OF_OTHERS,
  'status.node-unknown': 'a node that was joined by hand has only copies',
  'safety.foreign-host': OF_OTHERS,
  'safety.foreign-control-plane': OF_OTHERS,
  'safety.founding-members': NEVER_USED,
  'reset.current-member': ASKED_FOR,
  'reset.left-out': ASKED_FOR,
};

const FILES: Readonly<Record<string, string>> = {
  'checks/status/load-balancer.ts': OF_OTHERS,
  'checks/status/nodes.ts': 'a control plane that was joined by hand has only copies',
  'diagnosis/kubeadm-preflight.ts': OF_OTHERS,
  'etcd-cluster/plan/refusals.ts': NEVER_USED,
  'etcd-cluster/plan/restore.ts': 'the user has named a backup',
  'etcd-cluster/plan/rotate.ts': 'the advice begins with a backup',
  'etcd-cluster/steps/rebuilt.ts': NEVER_USED,
  'plan/refusals/changes/changes.ts': NEVER_USED,
  'plan/refusals/etcd/expired-kubeadm-certificates.ts': 'the machine has no data, or the first apply has not ended',
  'plan/refusals/ownership/foreign-nodes.ts': 'the machine has only copies, or keys that a rotation has dropped',
  'plan/refusals/etcd/lost-data.ts': NEVER_USED,
  'steps/machine/host-record.ts': OF_OTHERS,
};

it('the codes that advise a reset are those with a reason', () => {
  const found = Object.entries(errorCodes).filter(([, { action }]) => WIPES.test(action));
  expect(found.map(([code]) => code).toSorted()).toEqual(Object.keys(CODES).toSorted());
});

it('so are the files with advice of their own', () => {
  const cwd = join(import.meta.dirname, '../../src');
  const files = globSync('**/*.ts', { cwd }).filter((file) => !/\.test\.ts$|^testing\/|^model\/codes\//.test(file));
  const advises = (file: string) =>
    readFileSync(join(cwd, file), 'utf8')
      .split('\n')
      .some((line) => !/^\s*(?:\/\/|\/?\*)/.test(line) && WIPES.test(line));
  expect(files.filter(advises).toSorted()).toEqual(Object.keys(FILES).toSorted());
});
