import { pathWord } from '../../model/shell-word.ts';
import type { BundleProgress } from '../../operations/bundle/bundle-context.ts';
import type { BundleReport, BundleRequest } from '../../operations/bundle/create.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { openOptions } from '../open.ts';
import type { Session } from '../session.ts';
import { pluralize, bytes as size } from '../views/human/text.ts';

const TELL_MS = 10_000;

export const bundleCreate: Handler = async (
  session,
  _args,
  { kubernetes, from, through, content, arch, out, image, addons, mirror },
) => {
  const [{ createBundle }, { DEFAULT_KUBERNETES_VERSION }] = await Promise.all([
    import('../../operations/bundle/create.ts'),
    import('../../operations/init.ts'),
  ]);
  const { underWay, onProgress } = progressOf(session);
  const needs =
    addons === true
      ? await (await import('../../operations/bundle/addons.ts')).addonNeeds(await openOptions(session))
      : null;
  const request: BundleRequest = {
    kubernetesVersion:
      typeof kubernetes === 'string' ? kubernetes : (needs?.kubernetesVersion ?? DEFAULT_KUBERNETES_VERSION),
    from: typeof from === 'string' ? from : undefined,
    through: Array.isArray(through) ? through.map(String) : undefined,
    architecture: arch === 'arm64' ? 'arm64' : 'amd64',
    content: content === 'cluster' || needs !== null ? 'cluster' : 'etcd',
    out: String(out),
    images: [...(Array.isArray(image) ? image.map(String) : []), ...(needs?.images ?? [])],
    charts: needs?.charts ?? [],
    mirrors: Array.isArray(mirror) ? mirror.map(String) : [],
    env: session.io.env,
    onProgress,
  };
  const report = await session.during(underWay, createBundle(request, session.interruption.cancel));
  await session.print(document('BundleReport', report), () => reportLines(report));
  return 0;
};

/** Returns callbacks that show the download progress. They print each finished program and image, and the downloaded bytes every ten seconds. */
function progressOf(session: Session): {
  underWay: () => readonly string[];
  onProgress: (progress: BundleProgress) => void;
} {
  const names = new Set<string>();
  let fetched = 0;
  let told = session.io.monotonicMs();
  return {
    underWay: () => [...names],
    onProgress: (progress) => {
      const now = session.io.monotonicMs();
      if (progress.is === 'bundle') session.tell(`the bundle of Kubernetes ${progress.kubernetesVersion}`);
      if (progress.is === 'begun') names.add(progress.name);
      if (progress.is === 'done') {
        names.delete(progress.name);
        const { name, version, sizeBytes } = progress;
        session.tell(`${name.includes(':') ? name : `${name} ${version}`} (${size(sizeBytes)})`);
        told = now;
      }
      if (progress.is === 'again') session.tell(progress.text);
      if (progress.is !== 'bytes') return;
      fetched += progress.bytes;
      if (now < told + TELL_MS) return;
      told = now;
      session.tell(`${size(fetched)} fetched`);
    },
  };
}

function reportLines(report: BundleReport): string[] {
  const { directory, kubernetesVersion, way = [] } = report;
  return [
    ...way.map(lineOf),
    lineOf(report),
    way.length === 0
      ? `next: keelson init --bundle ${pathWord(directory)}, or name the directory in spec.software.bundle`
      : `next: write ${kubernetesVersion} into spec.kubernetesVersion, and this last directory into spec.software.bundle`,
  ];
}

function lineOf(report: BundleReport): string {
  const { directory, kubernetesVersion, architecture, content, files, images, sizeBytes, fetchedBytes } = report;
  const what = content === 'etcd' ? 'machines of etcd' : 'whole clusters';
  return `${directory} ${fetchedBytes === 0 ? 'is whole already' : 'is whole'}: Kubernetes ${kubernetesVersion} for ${what} on ${architecture}, ${pluralize(files.length, 'program')} and ${pluralize(images.length, 'image')}, ${size(sizeBytes)}`;
}
