import { readdirSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { DAY, machine, removeMachines, scratch, standIn } from '../../../test/upkeep-machine.ts';

afterEach(removeMachines);

/** A machine whose certificate has to be exchanged. */
function due() {
  const made = machine(scratch(), { next: [{ at: 1000, base: 'etcd/server' }] });
  for (const end of ['key', 'crt']) {
    writeFileSync(made.at(`kubernetes/pki/etcd/server.${end}`), 'old');
    writeFileSync(made.at(`etc/next/etcd/server.${end}`), 'new');
  }
  writeFileSync(made.at('var/upkeep/renewal-failed.json'), '{}');
  const pair = () => ['key', 'crt'].map((end) => made.read(`kubernetes/pki/etcd/server.${end}`));
  const lock = (text: string, ageSeconds: number): void => {
    writeFileSync(made.at('var/lock'), text);
    const then = Date.now() / 1000 - ageSeconds;
    utimesSync(made.at('var/lock'), then, then);
  };
  return { ...made, pair, lock };
}

describe('a certificate that ends soon', () => {
  it('is renewed with the successor that lies ready', () => {
    const { run, pair, read } = due();
    expect(run('renewal')).toMatchObject({ status: 0, stdout: 'renewed: etcd/server\n', stderr: '' });
    expect(pair()).toEqual(['new', 'new']);
    expect([read('etc/next/etcd/server.key'), read('var/upkeep/renewal-failed.json')]).toEqual([null, null]);
  });

  it('waits while an apply is at work, and an earlier failure stays on record', () => {
    const { run, pair, lock, read } = due();
    lock('20261221t101500z-3f9a1c\n{}\n', 3600);
    expect(run('renewal')).toMatchObject({ status: 0, stdout: 'keelson apply is at work\n' });
    expect(pair()).toEqual(['old', 'old']);
    expect(read('var/upkeep/renewal-failed.json')).toBe('{}');
  });

  it.each([
    ['a killed apply has left its lock a day ago', '20261221t101500z-3f9a1c\n{}\n', DAY + 60],
    ['the lock was made with a clock that was a month ahead', '20261221t101500z-3f9a1c\n{}\n', -30 * DAY],
    ['a power cut has left an empty lock', '', 60],
  ])('is renewed when %s', (_what, text, age) => {
    const { run, pair, lock } = due();
    lock(text, age);
    expect(run('renewal')).toMatchObject({ status: 0, stderr: '' });
    expect(pair()).toEqual(['new', 'new']);
  });

  it('that lives for a day only is renewed in time, whatever lock was left', () => {
    const { run, pair, lock, at } = due();
    writeFileSync(
      at('etc/settings'),
      (readFileSync(at('etc/settings'), 'utf8') ?? '').replace(/before=\d+/, 'before=28800'),
    );
    lock('20261221t101500z-3f9a1c\n{}\n', 5 * 3600);
    run('renewal');
    expect(pair()).toEqual(['new', 'new']);
  });

  it.each([1, 2, 3])(
    'has a key that fits after the next start, wherever a power cut stopped its renewal (%s)',
    (cut) => {
      const { run, pair, at } = due();
      const bin = at('bin');
      // Ends the job instead of its nth move or removal.
      for (const name of ['mv', 'rm'])
        standIn(
          join(bin, name),
          `case "$*" in *server.*|*renewal.*) echo >>${at('calls')}; [ "$(wc -l <${at('calls')})" -ne ${cut} ] || { kill -KILL $PPID; exit 1; } ;; esac\nexec /bin/${name} "$@"`,
        );
      run('renewal');
      for (const name of ['mv', 'rm']) rmSync(join(bin, name));
      run('renewal');
      expect(pair()).toEqual(['new', 'new']);
      expect(readdirSync(at('kubernetes/pki/etcd')).toSorted()).toEqual(['server.crt', 'server.key']);
    },
  );
});

describe('the certificates that kubeadm has made', () => {
  /** A control plane with these certificates, and the seconds for which they last. */
  function controlPlane(certificates: Readonly<Record<string, number>>) {
    const made = machine(scratch(), { socket: '/run/containerd.sock' });
    writeFileSync(made.at('etc/kubeadm.yaml'), 'kind: ClusterConfiguration\n');
    const listed = Object.entries(certificates).map(([name, residualTime]) => ({
      name,
      expirationDate: '2027-12-21T18:00:00Z',
      residualTime,
      externallyManaged: name.startsWith('etcd-'),
      missing: false,
    }));
    const authorities = [{ name: 'ca', residualTime: 0, externallyManaged: false, missing: false }];
    const told = JSON.stringify({ certificates: listed, certificateAuthorities: authorities }, null, 4);
    writeFileSync(made.at('told'), told);
    standIn(
      made.at('bin/kubeadm'),
      `case "$*" in "certs check-expiration -o json "*) cat ${made.at('told')} ;; *) echo "$1 $2 $3" >>${made.at('calls')} ;; esac`,
    );
    standIn(
      made.at('bin/ctr'),
      `case "$*" in
  *"tasks kill -s TERM one") echo "ended one" >>${made.at('calls')} ;;
  *"containers ls"*kube-controller-manager) printf 'zero\\none\\ntwo\\n' ;;
  *"tasks ls") grep -q ended ${made.at('calls')} && echo 'two 8 RUNNING' || echo 'one 7 RUNNING' ;;
esac`,
    );
    return made;
  }

  it('are renewed when they end soon, and who reads them only at its start is started again', () => {
    const { run, read } = controlPlane({
      'admin.conf': 90 * DAY,
      apiserver: 3 * DAY,
      'controller-manager.conf': 3 * DAY,
      'etcd-server': 3 * DAY,
    });
    expect(run('renewal')).toMatchObject({
      status: 0,
      stdout: 'renewed: apiserver controller-manager.conf\n',
      stderr: '',
    });
    expect(read('calls')).toBe('certs renew apiserver\ncerts renew controller-manager.conf\nended one\n');
  });

  it('are all renewed on a machine that was off for so long that no component starts', () => {
    const { run, at } = controlPlane({ 'controller-manager.conf': -DAY, 'scheduler.conf': -DAY });
    standIn(at('bin/ctr'), 'true');
    standIn(at('bin/sleep'), 'true');
    expect(run('renewal')).toMatchObject({ status: 0, stdout: 'renewed: controller-manager.conf scheduler.conf\n' });
  });

  it('fail if containerd cannot say whether a component runs with the old one', () => {
    const { run, at } = controlPlane({ 'scheduler.conf': DAY });
    standIn(at('bin/ctr'), 'echo "ctr: connection refused" >&2; exit 1');
    const { status, stdout, stderr } = run('renewal');
    expect(status).toBe(1);
    expect(stdout + stderr).toMatch(/kube-scheduler cannot be restarted .*: ctr: connection refused/);
  });

  const pem = (...blocks: readonly string[]) =>
    blocks.map((text) => `-----BEGIN CERTIFICATE-----\n${text}\n-----END CERTIFICATE-----\n`).join('');

  /** A control plane whose API server sends a chain. Its kubeadm writes only the leaf, with the validity as its text. */
  function withChain(chain: readonly string[], days: Record<string, number>, hasCompanyCa = false) {
    const made = machine(scratch(), {}, hasCompanyCa);
    const { at } = made;
    const listed = (all: Record<string, number>) =>
      Object.entries(all).map(([name, left]) => ({
        name,
        residualTime: left * DAY,
        externallyManaged: false,
        missing: false,
      }));
    const certificateAuthorities = listed({ ca: 100, 'front-proxy-ca': 20 });
    writeFileSync(at('told'), JSON.stringify({ certificates: listed(days), certificateAuthorities }, null, 4));
    writeFileSync(at('etc/kubeadm.yaml'), 'kind: ClusterConfiguration\ncertificateValidityPeriod: 31536000s\n');
    writeFileSync(at('kubernetes/pki/apiserver.crt'), pem('old', ...chain));
    standIn(
      at('bin/kubeadm'),
      `[ "$2" = renew ] || exec cat ${at('told')}
pki=$(sed -n 's/^certificatesDir: //p' "$5")
cd "\${pki:-${at('kubernetes/pki')}}" && [ -e apiserver.crt ] && echo key >apiserver.key &&
  printf %s "${pem('$(grep Validity "$5")')}" >apiserver.crt`,
    );
    return made;
  }

  it('keep the cross-signed CA while a rotation rests in pass 2', () => {
    const { run, read } = withChain(['cross-signed'], { apiserver: 3 });
    expect(run('renewal')).toMatchObject({ status: 0, stdout: 'renewed: apiserver\n', stderr: '' });
    expect(read('kubernetes/pki/apiserver.crt')).toBe(pem('certificateValidityPeriod: 31536000s', 'cross-signed'));
    expect(read('kubernetes/pki/apiserver.key')).toBe('key\n');
    expect(read('etc/kubeadm.yaml')).not.toContain('certificatesDir');
  });

  it('keep the chain to a company’s root, and expire with its CA', () => {
    const { run, read } = withChain(['ca', 'root'], { apiserver: 3, 'front-proxy-client': 20 }, true);
    expect(run('renewal')).toMatchObject({ status: 0, stdout: 'renewed: apiserver\n', stderr: '' });
    const leaf = `certificateValidityPeriod: ${100 * DAY - 600}s`;
    expect(read('kubernetes/pki/apiserver.crt')).toBe(pem(leaf, 'ca', 'root'));
  });

  it('stay as they are while none ends soon', () => {
    const { run, read } = controlPlane({ 'admin.conf': 90 * DAY });
    expect(run('renewal').stdout).toBe('renewed: nothing ends soon\n');
    expect(read('calls')).toBeNull();
  });
});
