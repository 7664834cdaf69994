import { once } from 'node:events';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { basename, join } from 'node:path';
import { afterAll } from 'vitest';
import { run } from '../../lab/bundle/command.ts';
import { modules, sourceOf } from '../../lab/ecosystem/programs.ts';
import { CALICO } from '../../src/config/calico.ts';

/** The version from which the test upgrades. */
export const FORMER = 'v3.32.4';

const CRDS = { 'projectcalico.org.v3': 'v3.projectcalico.org', 'crd.projectcalico.org.v1': 'v1.crd.projectcalico.org' };

/**
 * Serves Calico's three charts in both versions on loopback, and returns the repository's URL. `CALICO_CHARTS` may name a directory with the published
 * archives, as `helm pull` writes them. Without it, they are put together from Go modules.
 */
export async function serveCalico(folder: string): Promise<string> {
  const served = join(folder, 'repository');
  mkdirSync(served);
  if (process.env.CALICO_CHARTS) cpSync(process.env.CALICO_CHARTS, served, { recursive: true });
  else await packFromModules(join(folder, 'sources'), served);
  await run(['helm', 'repo', 'index', served]);
  const server = createServer(({ url = '' }, response) => {
    const file = join(served, basename(url));
    if (existsSync(file)) response.end(readFileSync(file));
    else response.writeHead(404).end();
  });
  afterAll(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Both versions get the templates of Calico's module. The former one has that module's CRDs of the operator, and the present one those of the present operator. */
async function packFromModules(sources: string, served: string): Promise<void> {
  const chart = await sourceOf('calico', 'charts/tigera-operator');
  const present = await sourceOf('tigera-operator', 'pkg/imports/crds');
  const versions = [
    { version: FORMER, image: 'v1.42.8', ofOperator: join(chart, 'crds') },
    { version: CALICO.version, image: modules['tigera-operator'].version, ofOperator: join(present, 'operator') },
  ];
  for (const { version, image, ofOperator } of versions) {
    const pack = (path: string) => run(['helm', 'package', path, `--version=${version}`, `--destination=${served}`]);
    const operator = join(sources, version, CALICO.chart);
    await copy(chart, operator, (path) => basename(path) !== 'crds');
    const values = join(operator, 'values.yaml');
    writeFileSync(values, readFileSync(values, 'utf8').replace(/(?<=^tigeraOperator:\n.*\n {2}version: ).*/m, image));
    await pack(operator);
    for (const [name, group] of Object.entries(CRDS)) {
      const crds = join(sources, version, name);
      await copy(ofOperator, join(crds, 'templates/operator'), (path) => !OF_ENTERPRISE.test(path));
      await copy(join(present, 'calico', group), join(crds, 'templates/calico'));
      writeFileSync(join(crds, 'Chart.yaml'), `apiVersion: v2\nname: ${name}\nversion: 0.0.0\n`);
      await pack(crds);
    }
  }
}

/** Matches the operator's CRDs that the test does not need, most of which only Calico Enterprise has. */
const OF_ENTERPRISE = /operator\.tigera\.io_(?!apiservers|imagesets|installations|tigerastatuses)/;

/** Go's module cache is read-only, and a copy keeps the modes. */
async function copy(from: string, to: string, filter: (path: string) => boolean = () => true): Promise<void> {
  cpSync(from, to, { recursive: true, filter });
  await run(['chmod', '-R', 'u+w', to]);
}
