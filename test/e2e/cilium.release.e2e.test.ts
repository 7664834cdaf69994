import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { testCilium } from './cilium-cases.ts';

testCilium({ from: olderKubernetesVersion, replacesProxy: true });
