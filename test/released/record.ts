import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseEtcdCluster } from '../../src/config/parse.ts';
import { hostId } from '../../src/model/ids.ts';
import { Secret } from '../../src/model/secret.ts';
import { createBackup } from '../../src/operations/backup/create.ts';
import { restoreIntent } from '../../src/operations/backup/restore.ts';
import { storeLogins } from '../../src/operations/credentials/login.ts';
import { renderEtcdCluster } from '../../src/operations/etcd-cluster/render.ts';
import { planDocument } from '../../src/operations/reports/plan-document.ts';
import { planReport } from '../../src/operations/reports/plan-report.ts';
import { writeSavedPlan } from '../../src/operations/run/saved-plan.ts';
import { LAST_CA, sign } from '../company.ts';
import { type Applied, describeApplied } from '../scenarios/sim/apply.ts';
import { restoreWith } from '../scenarios/sim/restoring.ts';
import { adoptStored } from './adopt-stored.ts';
import { applyStored, intent, pausedRotations, planStored } from './apply-stored.ts';
import { writeMachines } from './machines-file.ts';
import { filesIn, openStoredCluster, type StoredCluster } from './stored-cluster.ts';

// Records clusters as this version leaves them, for all versions that follow: node test/released/record.ts NAME

const [name] = process.argv.slice(2);
if (name === undefined) throw new Error('usage: test/released/record.ts NAME');
const inputs = join(import.meta.dirname, 'to-record');
const release = join(import.meta.dirname, name);
if (existsSync(release)) throw new Error(`${release} is there, and a released version does not change`);

for (const cluster of ['adopted', ...readdirSync(inputs)]) {
  const folder = join(release, cluster);
  // An adoption writes its own cluster.yaml.
  if (cluster === 'adopted') mkdirSync(folder, { recursive: true });
  else cpSync(join(inputs, cluster), folder, { recursive: true });
  // Journals name the identity's file, and are to say nothing of this computer.
  process.chdir(folder);
  if (existsSync('etcd.yaml')) {
    await renderManifests();
    process.stdout.write(`${folder}\n`);
    continue;
  }
  if (cluster === 'company-ca') signCompanyCa();
  const stored = await (cluster === 'adopted' ? adoptStored('.') : bareMachines());
  const { sim } = stored;
  if (cluster === 'groups') extendKernels(stored);
  if (cluster === 'trial') await prepareTrial(stored);
  await (cluster === 'half-made' ? makeHalf(stored) : expectEnd('done', applyStored(stored, 'cluster.yaml')));
  if (cluster === 'half-restored') await restoreHalf(stored);
  if (cluster === 'half-moved') await moveHalf(stored);
  if (cluster === 'kept') await backUp(stored);
  const rotation = pausedRotations[cluster];
  for (let pass = 1; rotation !== undefined && pass <= 2; pass += 1)
    await expectEnd('done', applyStored(stored, 'cluster.yaml', { intent: rotation }));
  // A killed run leaves commands behind that come to their end.
  await sim.clock.advance(120_000);
  sim.kube.settle();
  const violations = sim.check();
  if (violations.length > 0) throw new Error(violations.join('\n'));
  writeMachines('.', sim.recorded());
  if (existsSync('changed.yaml')) await savePlan(stored);
  // These files keep a vault out of git, but a recording must be committed whole.
  for (const below of ['.', 'plans', 'runs']) rmSync(join('vault', below, '.gitignore'), { force: true });
  process.stdout.write(`${folder}\n`);
}

async function bareMachines(): Promise<StoredCluster> {
  const at = filesIn('.', 'cluster.yaml');
  await storeLogins(at, { ask: async ({ host }) => new Secret(`password at ${host}`), note: () => {} });
  return openStoredCluster('.');
}

/** Gives each kernel the module and the sysctl that the group names. */
function extendKernels({ sim }: StoredCluster): void {
  for (const { modules, sysctls } of sim.machines.values()) {
    modules.set('iscsi_tcp', 'available');
    sysctls.set('vm.max_map_count', '65530');
  }
}

/** Makes the cluster without its trial, as the saved plan of the rollback wants it. The simulation runs no drills, so only the record of one is written. */
async function prepareTrial(stored: StoredCluster): Promise<void> {
  await expectEnd('done', applyStored(stored, 'changed.yaml'));
  await using context = await stored.open('changed.yaml');
  const at = stored.sim.clock.now().toISOString();
  await context.ports.vault.recordDrill({ at, backup: 'lab.backup', seconds: 9.5, objects: 300, notTested: 0 });
}

async function expectEnd(wanted: Applied['is'], ended: Promise<Applied>): Promise<void> {
  const applied = await ended;
  if (applied.is !== wanted) throw new Error(`the end should be “${wanted}”: ${describeApplied(applied)}`);
}

/** The first run fails, because kubeadm is killed each time. The second one is killed itself, when the second control plane begins to join. */
async function makeHalf(stored: StoredCluster): Promise<void> {
  const { sim } = stored;
  const first = hostId('cp-0');
  const killed = (): void => {
    sim.killKubeadm(first);
    sim.whenKubeadm(first, 'certificates', killed);
  };
  sim.whenKubeadm(first, 'certificates', killed);
  await expectEnd('failed', applyStored(stored, 'cluster.yaml'));
  sim.whenKubeadm(first, 'certificates', () => {});
  await killAt(stored, 'control-plane-join');
}

/** Gives all machines other addresses, and kills the run that follows them. */
async function moveHalf(stored: StoredCluster): Promise<void> {
  renameSync('moved.yaml', 'cluster.yaml');
  const { sim } = stored;
  await using context = await stored.open('cluster.yaml');
  for (const id of sim.machines.keys()) sim.powerOff(id, 5_000);
  sim.reconfigure(context.subject.config);
  await sim.clock.advance(30_000);
  await killAt(stored, 'server-moved');
}

/** Runs `apply`, and kills it when a step of this kind begins. */
async function killAt(stored: StoredCluster, wanted: string): Promise<void> {
  const { sim } = stored;
  const hasBegun = (): boolean => {
    const events = [...sim.journals.values()].flat();
    const steps = events.flatMap((event) => (event.type === 'run.started' ? event.plan.steps : []));
    const step = steps.find(({ kind }) => kind === wanted);
    return events.some((event) => event.type === 'step.started' && event.step === step?.id);
  };
  const onCall = (): void => {
    if (hasBegun()) sim.killOperators();
  };
  await expectEnd('died', applyStored(stored, 'cluster.yaml', { onCall }));
}

/** Writes an intermediate CA with its chain beside cluster.yaml. */
function signCompanyCa(): void {
  const pki = resolve('pki');
  const { certificate, key } = sign(pki, 'Kubernetes', { by: sign(pki, 'Root'), extensions: [LAST_CA] });
  renameSync(certificate, 'kubernetes-ca.crt');
  renameSync(key, 'kubernetes-ca.key');
  rmSync(pki, { recursive: true });
}

/** Restores a backup, and leaves out the `apply` that follows. */
async function restoreHalf(stored: StoredCluster): Promise<void> {
  const file = await backUp(stored);
  stored.sim.ending = true;
  await using context = await stored.open('cluster.yaml');
  const read = await restoreIntent({ file, destroyed: [] }, 'identity.txt');
  // The plan names the backup's file, and must not name a directory of this computer.
  const intent = { ...read, backup: { ...read.backup, file: 'lab.backup' } };
  await expectEnd('done', stored.sim.clock.drive(restoreWith(stored.process(context), context.subject, intent)));
  stored.sim.ending = false;
}

/** As `keelson backup create --out lab.backup` does. */
async function backUp({ sim, open, process }: StoredCluster): Promise<string> {
  await using context = await open('cluster.yaml');
  const { ports, exit } = process(context);
  const request = { out: 'lab.backup', force: false, configuration: readFileSync('cluster.yaml', 'utf8') };
  const from = { ports, subject: context.subject, identityFile: 'identity.txt' };
  // The file is written in real time, and the simulation stands still without anybody who waits.
  sim.startClients();
  const { file } = await sim.clock.drive(createBackup(from, request, new AbortController().signal));
  sim.stopClients();
  exit();
  return file;
}

/** As `keelson render -f etcd.yaml` does. */
async function renderManifests(): Promise<void> {
  const parsed = parseEtcdCluster(readFileSync('etcd.yaml', 'utf8'), 'etcd.yaml');
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  await renderEtcdCluster({ config: parsed.config, directory: '.', force: true, founded: true, rbac: true });
}

/** As `keelson plan -f changed.yaml --out changed.plan.json` does. */
async function savePlan(stored: StoredCluster): Promise<void> {
  const result = await planStored(stored, 'changed.yaml');
  if (!result.ok) throw new Error(JSON.stringify(result.refusals));
  await using context = await stored.open('changed.yaml');
  await writeSavedPlan('changed.plan.json', planDocument(planReport(context, intent, result)));
}
