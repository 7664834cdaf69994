import { it } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { expectEndpointAdded } from './endpoint-added.ts';

it.each([olderKubernetesVersion])(
  'one adopted control plane of %s without an endpoint becomes three, in use',
  { timeout: 2_400_000 },
  expectEndpointAdded,
);
