import type { View } from '../../../../facts/types.ts';
import type { HostId } from '../../../../model/ids.ts';
import {
  componentFiles,
  componentFilesRemoved,
  fileSetsOn,
  unusedFileSets,
} from '../../../../steps/kubernetes/control-plane/component-files.ts';
import type { AddStep, StepKeys } from '../../../candidate.ts';

/**
 * Adds the step that writes the control plane components' extra files to the machine. Returns the keys of the steps that later steps must wait for: the new
 * step, or `after` if the machine needs no such files.
 */
export function writeComponentFiles(view: View, on: HostId, after: StepKeys, add: AddStep): StepKeys {
  return fileSetsOn(view, on).length === 0 ? after : [add(componentFiles, on, after, 'its components read them')];
}

/**
 * Lists the steps that remove files that the control plane components no longer need. The removal waits for the steps in `after`. Once those have finished, all
 * components run with the current files.
 */
export function removeUnusedFiles(view: View, after: StepKeys, add: AddStep): void {
  for (const on of view.desired.controlPlanes.keys())
    if (unusedFileSets(view, on).length > 0) add(componentFilesRemoved, on, after, 'no component reads them any more');
}
