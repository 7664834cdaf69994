import { spawn } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { hostId } from '../model/ids.ts';
import { reveal } from '../model/reveal.ts';
import { createIssuer } from '../pki/issuer.ts';
import { acceptsClient } from './accepts.ts';

const folder = mkdtempSync(join(tmpdir(), 'keelson-accepts-'));
afterAll(() => rmSync(folder, { recursive: true }));
const issuer = createIssuer({ clock: { now: () => new Date(), sleep: async () => {}, monotonicMs: () => 0 } });
const spec = { algorithm: 'ecdsa-p256', validitySeconds: 3600, dns: [], ips: [] } as const;

/** Starts a server that demands a certificate of one of these CAs, and refuses others with an alert, as etcd does. */
async function serve(version: string, trusts: string): Promise<{ port: number; end: () => void }> {
  writeFileSync(join(folder, 'trusted.crt'), trusts);
  const server = spawn(
    'openssl',
    ['s_server', '-accept', '127.0.0.1:0', '-www', version, '-cert', 'member.crt', '-key', 'member.key'].concat([
      '-CAfile',
      'trusted.crt',
      '-Verify',
      '1',
      '-verify_return_error',
    ]),
    { cwd: folder, stdio: ['ignore', 'pipe', 'ignore'] },
  );
  const port = await new Promise<number>((resolve) => {
    let said = '';
    server.stdout.on('data', (text: Buffer) => {
      said += text.toString();
      const [, found] = /ACCEPT \S+:(\d+)/.exec(said) ?? [];
      if (found !== undefined) resolve(Number(found));
    });
  });
  return { port, end: () => void server.kill() };
}

/** Starts a relay that stays open after the server has closed, as a port forward of kubectl does for a while. */
async function forward(to: number): Promise<{ port: number; end: () => void }> {
  const relay = createServer((client) => {
    const server = connect(to, '127.0.0.1');
    for (const socket of [client, server]) socket.on('error', () => undefined);
    client.pipe(server).pipe(client, { end: false });
  });
  await new Promise<void>((resolve) => relay.listen(0, '127.0.0.1', resolve));
  return { port: (relay.address() as AddressInfo).port, end: () => void relay.close() };
}

it('needs no answer for an expired CA: nobody accepts its certificates', async () => {
  const endpoint = { host: hostId('etcd-0'), address: '127.0.0.1', port: 1 };
  const dial = () => Promise.reject(new Error('it was asked'));
  const credentials = async () => 'expired' as const;
  const answer = await acceptsClient(endpoint, { dial, credentials }, AbortSignal.timeout(10_000));
  expect(answer).toEqual({ is: 'ok', value: false });
});

it('gets an answer from a port that offers HTTP/2 and does not speak it, as the peer port of etcd 3.5', async () => {
  const ca = await issuer.createCa({ ...spec, commonName: 'etcd-ca' });
  const { certificate: cert, key } = await issuer.issue(
    { ...spec, commonName: 'etcd-0', ekus: ['serverAuth', 'clientAuth'] },
    ca,
  );
  const options = { ca: ca.certificate, cert, key: reveal(key), requestCert: true, ALPNProtocols: ['h2'] };
  const server = createTlsServer(options, (socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (request) => socket.end(request.includes('HTTP/1.1') ? 'HTTP/1.1 200 OK\r\n\r\n' : ''));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const answer = await acceptsClient(
    { host: hostId('etcd-0'), address: '127.0.0.1', port },
    { dial: async () => connect(port, '127.0.0.1'), credentials: async () => ({ ca: ca.certificate, cert, key }) },
    AbortSignal.timeout(60_000),
  );
  expect(answer).toEqual({ is: 'ok', value: true });
});

it.each(['-tls1_2', '-tls1_3'])('tells whether a port accepts certificates of a CA: %s', async (version) => {
  const ca = await issuer.createCa({ ...spec, commonName: 'etcd-ca' });
  const other = await issuer.createCa({ ...spec, commonName: 'etcd-ca-20261121t101500z' });
  const member = await issuer.issue({ ...spec, commonName: 'etcd-0', ekus: ['serverAuth'] }, ca);
  const own = await issuer.issue({ ...spec, commonName: 'keelson', ekus: ['clientAuth'] }, other);
  writeFileSync(join(folder, 'member.crt'), member.certificate);
  writeFileSync(join(folder, 'member.key'), reveal(member.key));
  for (const [trusts, value] of [
    [ca.certificate + other.certificate, true],
    [ca.certificate, false],
  ] as const) {
    const { port, end } = await serve(version, trusts);
    const credentials = async () => ({ ca: ca.certificate, cert: own.certificate, key: own.key });
    const endpoint = { host: hostId('etcd-0'), address: '127.0.0.1', port };
    const relay = await forward(port);
    const ask = (through: number) =>
      acceptsClient(
        endpoint,
        { dial: async () => connect(through, '127.0.0.1'), credentials },
        AbortSignal.timeout(10_000),
      );
    const answers = [await ask(port), await ask(relay.port)];
    relay.end();
    end();
    expect(answers).toEqual([
      { is: 'ok', value },
      { is: 'ok', value },
    ]);
  }
});
