import { oldContainerd } from '../preflight/containerd-version.ts';
import type { UpgradeCheck } from './types.ts';

/** Finds a containerd that is too old for the new version. */
export const runtime: UpgradeCheck = ({ view }) => view.desired.nodes.flatMap(({ host }) => oldContainerd(view, host));
