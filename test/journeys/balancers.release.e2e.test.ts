import { createNodes } from '../e2e/nodes.ts';
import { changesCase } from './balancers/changes.ts';
import { bootstrapCase, configureDedicated, resetCase, takenCase } from './balancers/dedicated.ts';
import { rollbackCase, takeoverCase } from './balancers/faults.ts';
import { BALANCERS, CONTROL_PLANES } from './balancers/machines.ts';
import { podsBootstrapCase, podsChangeCase, resetPods, switchCase } from './balancers/static-pods.ts';
import { configureUsers, unreachableCase, usersBootstrapCase } from './balancers/users.ts';
import { journey } from './journey.ts';

// Two control planes begin behind the user's load balancer, and switch to static pods. A running cluster cannot move its load balancer to dedicated
// machines, so those get a new cluster. The journey `stacked` tests haproxy and keepalived as services on the control planes.

const create = () =>
  createNodes({
    name: 'balancers',
    // Only bare machines show that a dedicated load balancer gets no kubelet.
    source: 'bundle',
    machines: [...CONTROL_PLANES, ...BALANCERS].map((name) => ({ name })),
    config: configureUsers,
  });

journey(create, [
  unreachableCase,
  usersBootstrapCase,
  switchCase,
  podsChangeCase,
  podsBootstrapCase,
  {
    name: 'a reset removes the static pods, and the virtual IP with them',
    needed: true,
    last: true,
    run: async (cluster) => {
      await resetPods(cluster);
      await configureDedicated(cluster);
    },
  },
  takenCase,
  bootstrapCase,
  rollbackCase,
  takeoverCase,
  changesCase,
  resetCase,
]);
