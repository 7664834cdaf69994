import { CONTROL_PLANES, createHaNodes } from '../e2e/ha-cluster.ts';
import { faultCases } from './control-planes/faults.ts';
import { growthCase } from './control-planes/growth.ts';
import { replacementCases } from './control-planes/replacements.ts';
import { journey } from './journey.ts';

// One control plane and a worker grow to three control planes, which meet faults, are replaced, and shrink to one again. cp-3 is a spare machine.

const create = () =>
  createHaNodes('control-planes', { machines: [...CONTROL_PLANES, 'cp-3', 'worker-0'].map((name) => ({ name })) });

journey(create, [growthCase, ...faultCases, ...replacementCases]);
