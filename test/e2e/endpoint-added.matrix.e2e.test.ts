import { it } from 'vitest';
import { condaReleases } from '../../lab/bundle/conda-program.ts';
import { expectEndpointAdded } from './endpoint-added.ts';

it.each(condaReleases.slice(0, 1))(
  'one adopted control plane of %s without an endpoint becomes three, in use',
  { timeout: 2_400_000 },
  expectEndpointAdded,
);
