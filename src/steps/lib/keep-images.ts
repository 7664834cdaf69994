import { socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { pinImages } from '../../ports/commands/software/software.ts';
import type { StepContext } from '../../ports/step-context.ts';

/** Pins images that no pod uses for a while, so that the kubelet does not remove them. A failure is ignored, because the pin is only a precaution. */
export async function keepImages(ctx: StepContext, { desired }: View, images: readonly string[]): Promise<void> {
  if (images.length > 0) await ctx.host.run(pinImages(socketPath(desired.criSocket), 'also', images), ctx.signal);
}
