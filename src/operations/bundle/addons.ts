import { copyFile, mkdir } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { addonEntries } from '../../config/fields/addons.ts';
import { isRemoteChart } from '../../config/fields/chart.ts';
import { addonManifests } from '../../desired/addons.ts';
import { CHARTS } from '../../desired/bundle.ts';
import { chartsOf, releasesOf } from '../../desired/charts.ts';
import { imagesIn } from '../../desired/images.ts';
import { policiesImage } from '../../desired/pod-network.ts';
import { type OpenOptions, readConfig } from '../open/context.ts';
import { readForPlans } from '../open/operator-files.ts';
import { unwritten } from './download.ts';

/** The images and charts that a bundle must contain for a cluster's pod network and add-ons. */
export interface AddonNeeds {
  readonly kubernetesVersion: string;
  readonly images: readonly string[];
  /** The archives of the charts that cluster.yaml refers to by URL. Other charts are stored beside cluster.yaml, and are copied along with it. */
  readonly charts: readonly string[];
}

/** Reads cluster.yaml, and fetches and renders its charts. */
export async function addonNeeds(options: Pick<OpenOptions, 'file' | 'text'>): Promise<AddonNeeds> {
  const read = await readConfig(options);
  const { config } = read;
  const files = await readForPlans(read, options.file);
  const releases = releasesOf(config, files.charts);
  // A test hook runs only with `helm test`.
  const hooks = releases
    .flatMap(({ chart }) => chart?.hooks ?? [])
    .filter(({ object }) => object.metadata.annotations?.['helm.sh/hook']?.startsWith('test') !== true);
  const { kind, image } = config.spec.network.cni;
  const flannel = kind === 'flannel' ? [image, policiesImage(config)].filter((one) => one !== undefined) : [];
  return {
    kubernetesVersion: config.spec.kubernetesVersion,
    images: flannel.concat(
      imagesIn([
        ...files.manifests,
        ...addonEntries(config.spec.addons).flatMap((entry) => addonManifests(config, entry, files.addons)),
        ...releases.flatMap(({ chart }) => chart?.manifests ?? []),
        ...hooks,
      ]),
    ),
    charts: releases.flatMap(chartsOf).flatMap((one) => (isRemoteChart(one) ? (one.path ?? []) : [])),
  };
}

/** Copies chart archives into a bundle, where keelson looks for them before it asks their servers. */
export async function addCharts(bundle: string, archives: readonly string[]): Promise<void> {
  const folder = resolve(bundle, CHARTS);
  for (const archive of archives) {
    const target = join(folder, basename(archive));
    await mkdir(folder, { recursive: true }).catch(unwritten(folder));
    if (target !== archive) await copyFile(archive, target).catch(unwritten(target));
  }
}
