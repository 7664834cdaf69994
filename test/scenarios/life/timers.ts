import { paths } from '../../../src/desired/paths.ts';
import { certificatesIn } from '../../../src/model/trusted.ts';
import { tryParseCertificate } from '../../../src/model/x509.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import type { Mutation } from '../sim/commands.ts';
import { kubeadmExpiration, kubeadmRenews } from '../sim/kubeadm-certs.ts';
import { FILE_SERVER, type JobEnd, type JobStart, runJob } from './job-machine.ts';

const DAY_MS = 86_400_000;
const RECORD = 'keelson/backup';
const SERVED = `${paths.pkiDirectory}/apiserver.crt`;

/** The timers of a cluster's machines, and the file server to which they send backups. */
export class Timers {
  /** The true time of the last backup that has reached the file server; null before the first one. */
  lastBackupMs: number | null = null;
  readonly #sim: SimCluster;
  readonly #mutate: JobStart['mutate'];
  #onServer: readonly string[] = [];

  constructor(sim: SimCluster, { script = (text) => text }: Mutation) {
    this.#sim = sim;
    this.#mutate = script;
  }

  /** Whether any machine has a timer. */
  get areSet(): boolean {
    return ['renewal', 'maintenance', 'backup'].some((name) => this.#having(name).length > 0);
  }

  /** Whether any machine has the timer for backups, even if the machine is down. */
  get makeBackups(): boolean {
    return [...this.#sim.machines.values()].some(({ files }) => files.has(paths.backupTimer));
  }

  /** Lets the renewal timers fire. A certificate must then be renewed if it ends within a month and has a successor. */
  async renew(): Promise<void> {
    const sim = this.#sim;
    for (const machine of this.#having('renewal')) {
      const { renewed, said } = this.#run(machine, [paths.upkeepJob, 'renewal']);
      const chain = certificatesIn(machine.files.get(SERVED)?.content ?? '').slice(1);
      for (const name of renewed) await kubeadmRenews(sim, machine, name);
      if (renewed.includes('apiserver'))
        machine.alter(SERVED, { content: [machine.files.get(SERVED)?.content, ...chain].join('') });
      const now = sim.clock.wallMs() + machine.clockSkewMs;
      // A wrong clock can make an old lock look new.
      if (Math.abs(now - Date.parse(machine.holder?.since ?? '')) < DAY_MS) continue;
      for (const next of machine.children(paths.nextCertificates).filter((path) => path.endsWith('.crt'))) {
        const path = next.replace(paths.nextCertificates, paths.pkiDirectory);
        const { notAfter = '' } = tryParseCertificate(machine.files.get(path)?.content ?? '') ?? {};
        const isWhole = machine.files.has(next.replace(/crt$/, 'key')) && this.#names(machine, path);
        if (isWhole && Date.parse(notAfter) < now + 30 * DAY_MS)
          sim.violate('timers-work', `${path} on ${machine.id} is not renewed: ${said}`);
      }
    }
    sim.etcd.settle();
  }

  /** Lets the timers for maintenance and backups fire. The file server must then have a new backup, if any machine is able to make one. */
  backUp(): void {
    const sim = this.#sim;
    for (const machine of this.#having('maintenance')) this.#run(machine, [paths.upkeepJob, 'maintenance']);
    const machines = this.#having('backup');
    const before = this.#onServer;
    for (const machine of machines) this.#run(machine, [paths.backupJob, 'run']);
    const able = machines.filter(
      ({ id, files, freeBytes }) =>
        sim.etcd.serves(id) && freeBytes > 2 ** 30 && files.get(paths.backupSettings)?.content.includes(FILE_SERVER),
    );
    if (this.#onServer.some((name) => !before.includes(name))) this.lastBackupMs = sim.clock.monotonicMs();
    else if (able.length > 0) sim.violate('timers-work', `${able[0]?.id} could make a backup, and none is made`);
  }

  #having(name: string): readonly SimMachine[] {
    const { machines, destroyed } = this.#sim;
    return [...machines.values()].filter(
      (one) => one.up && !destroyed.has(one.id) && unitOf(one, `keelson-${name}.timer`).state === 'active',
    );
  }

  /** Whether the machine's settings tell the script of this certificate. An interrupted apply may have placed a successor, and not the settings. */
  #names({ files }: SimMachine, path: string): boolean {
    const base = path.slice(paths.pkiDirectory.length + 1, -'.crt'.length);
    return files.get(paths.upkeepSettings)?.content.includes(`:${base}`) === true;
  }

  #run(machine: SimMachine, argv: JobStart['argv']): JobEnd {
    const { etcd, clock } = this.#sim;
    const { id } = machine;
    const stored = etcd.data(id)?.log.findLast(({ key }) => key === RECORD)?.value ?? '';
    const record = etcd.serving().includes(id) ? stored : null;
    const expiration = kubeadmExpiration(machine, clock.wallMs());
    const start = { argv, nowMs: clock.wallMs(), record, onServer: this.#onServer, expiration, mutate: this.#mutate };
    const end = runJob(machine, start);
    this.#onServer = end.onServer;
    if (record !== null && end.record !== record) etcd.clientPut(id, RECORD, end.record);
    this.#sim.note(`the timer of ${id} runs ${argv.join(' ')}: ${end.said}`);
    return end;
  }
}
