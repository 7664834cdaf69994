import { expect, it } from 'vitest';
import { parsedToml, settingsIn, withSettings } from './containerd-merge.ts';

const FORMAT_2 = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause"
stream_idle_timeout = "1h"
max_concurrent_downloads = 9
containerd = { snapshotter = "zfs", runtimes.nvidia.runtime_type = "runc" }
[plugins."io.containerd.nri.v1.nri"]
disable = true
`;
const FORMAT_3 = `version = 3
[plugins]
"io.containerd.grpc.v1.cri".stream_idle_timeout = "1h"
"io.containerd.cri.v1.images" = { pinned_images.sandbox = "pause", max_concurrent_downloads = 9, snapshotter = "zfs" }
"io.containerd.cri.v1.runtime".containerd.runtimes.nvidia.runtime_type = "runc"
"io.containerd.nri.v1.nri".disable = true
`;

it.each([
  [2, FORMAT_3, FORMAT_2],
  [3, FORMAT_2, FORMAT_3],
  [3, FORMAT_3, FORMAT_3],
])('a drop-in is converted to format %i', (version, from, to) => {
  const settings = settingsIn(parsedToml(from) ?? {}).filter(({ path }) => path[0] !== 'version');
  expect(withSettings({ version }, settings)).toEqual(parsedToml(to));
});
