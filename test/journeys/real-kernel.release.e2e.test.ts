import { describe } from 'vitest';
import { LIMIT_MS } from './emulated/patience.ts';
import { type Case, journey } from './journey.ts';
import { memberCases, nodeCases } from './real-kernel/cases.ts';
import { createMember, createNode } from './real-kernel/fixture.ts';

// These cases need what no container has: kernel modules, the kernel's log, and cgroup v2 for an etcd without Kubernetes.

const patient = (cases: readonly Case[]) => cases.map((one) => ({ ...one, limitMs: LIMIT_MS }));

describe('a node with its own kernel', () => journey(createNode, patient(nodeCases)));
describe('an etcd member with its own kernel', () => journey(createMember, patient(memberCases)));
