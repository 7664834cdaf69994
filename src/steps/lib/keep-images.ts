import { socketPath } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { pinImages } from '../../ports/commands/software/software.ts';
import type { World } from '../../ports/world.ts';

/** Pins images that no pod uses for a while, so that the kubelet does not remove them. A failure is ignored, because the pin is only a precaution. */
export async function keepImages(world: World, { desired }: View, images: readonly string[]): Promise<void> {
  if (images.length > 0) await world.host.run(pinImages(socketPath(desired.criSocket), 'also', images), world.signal);
}
