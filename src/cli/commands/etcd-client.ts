import { dirname } from 'node:path';
import { word } from '../../model/shell-word.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { openOptions } from '../open.ts';

/** Prints the environment variables for etcdctl in a form that a shell can evaluate. */
export const etcdClient: Handler = async (session, [name], { validity, out }) => {
  const { openEtcdClient } = await import('../../operations/credentials/etcd-client.ts');
  const report = await openEtcdClient(await openOptions(session), {
    name: String(name),
    ...(typeof validity === 'string' ? { validity } : {}),
    ...(typeof out === 'string' ? { out } : {}),
  });
  const { ca, certificate, key, endpoints, expiresAt } = report;
  await session.print(document('EtcdClient', report), () =>
    Object.entries({
      ETCDCTL_CACERT: ca,
      ETCDCTL_CERT: certificate,
      ETCDCTL_KEY: key,
      ETCDCTL_ENDPOINTS: endpoints.join(','),
    }).map(([variable, value]) => `export ${variable}=${word(value)}`),
  );
  session.tell(`Certificate and key are in ${word(dirname(key))}.`);
  session.tell(`${report.name} may do everything in etcd until ${expiresAt}, or until etcd’s CA is replaced.`);
  return 0;
};
