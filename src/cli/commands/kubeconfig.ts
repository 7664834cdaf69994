import { KeelsonError } from '../../model/errors.ts';
import { pathWord, word } from '../../model/shell-word.ts';
import type { KubeconfigReport, KubeconfigRequest } from '../../operations/credentials/kubeconfig.ts';
import { prepareForSecrets } from '../../operations/open/secret-output.ts';
import { document } from '../../operations/reports/document.ts';
import type { Handler } from '../define.ts';
import { openOptions } from '../open.ts';
import type { Session } from '../session.ts';

type Given = Readonly<Record<string, unknown>>;

export const kubeconfig: Handler = async (session, _args, given) => {
  checkFlags(session, given);
  const { kubectlFiles, openKubeconfig } = await import('../../operations/credentials/kubeconfig.ts');
  const to = destination(session, given, kubectlFiles);
  const isLogin = given.login === true;
  if (to.is === 'output' && !isLogin) await prepareForSecrets(session.io.stdout);
  const request: KubeconfigRequest = {
    ...(typeof given.user === 'string' ? { user: given.user } : {}),
    ...(typeof given.validity === 'string' ? { validity: given.validity } : {}),
    ...(typeof given.server === 'string' ? { server: given.server } : {}),
    ...(given.login === true ? { login: true } : {}),
    ...(given.revoke === true ? { revoke: true } : {}),
    superAdmin: given.superAdmin === true,
    to,
    warn: (text) => session.tell(text),
  };
  const report = await openKubeconfig(await openOptions(session), request, session.interruption.cancel);
  if (to.is === 'output') session.tell([ending(report, isLogin), ...failover(report)].join('\n'));
  else await session.print(document('Kubeconfig', report), () => lines(report, to, isLogin));
  return 0;
};

function checkFlags({ options }: Session, { out, merge, use }: Given): void {
  const refused = (message: string, action: string): KeelsonError => new KeelsonError('usage', message, { action });
  if (merge === true && out !== undefined)
    throw refused('--merge writes to kubectl’s own file, and --out names another', 'Give one of the two.');
  if (use === true && merge !== true)
    throw refused('--use chooses the context of a file that holds several', 'Give --merge, too.');
  if (out === '-' && options.output !== 'human')
    throw refused(
      `-o ${options.output} never prints the key, but --out - prints the whole file`,
      'Give one of the two.',
    );
}

function destination(
  { io }: Session,
  { out, merge, use }: Given,
  kubectlFiles: (env: Session['io']['env']) => readonly string[],
): KubeconfigRequest['to'] {
  if (merge === true) return { is: 'merge', paths: kubectlFiles(io.env), use: use === true };
  if (out === '-') return { is: 'output', write: (text) => io.stdout.write(text) };
  return { is: 'file', ...(typeof out === 'string' ? { path: out } : {}) };
}

function ending({ user, groups, expiresAt }: KubeconfigReport, isLogin: boolean): string {
  if (isLogin) return 'It holds no secret: everybody may have it, and logs in with kubectl’s plug-in oidc-login.';
  if (groups.length === 0) return `${user} until ${expiresAt}, and only while cluster.yaml names ${user}.`;
  if (groups.includes('system:masters'))
    return `${user} (system:masters) until ${expiresAt}; the certificate cannot be revoked before then.`;
  return `${user} until ${expiresAt}, or until a restore. If the file is lost, run keelson kubeconfig --revoke.`;
}

/** Says how people survive the loss of a control plane, because the local load balancers serve only their nodes. */
function failover({ otherServers = [] }: KubeconfigReport): string[] {
  if (otherServers.length === 0) return [];
  return [
    `This server is one control plane. While it is down, give kubectl ${otherServers.map((one) => `--server ${word(one)}`).join(' or ')}.`,
    'To fail over by itself, kubectl needs a DNS name with the addresses of all control planes: add it to spec.controlPlane.apiServer.certSANs, run keelson apply, and then keelson kubeconfig --server NAME.',
  ];
}

function lines(report: KubeconfigReport, to: KubeconfigRequest['to'], isLogin: boolean): string[] {
  const { file, mode, context, server, current } = report;
  const path = pathWord(file ?? '');
  const isShared = isLogin && to.is !== 'merge';
  const isOpen = !isShared && /[4-7]$/.test(mode ?? '');
  // If KUBECONFIG lists several files, the new context may depend on entries in another of them. The suggested command therefore has no `--kubeconfig`.
  const from = to.is === 'merge' && to.paths.length > 1 ? '' : ` --kubeconfig ${path}`;
  const select = current ? '' : ` --context ${word(context)}`;
  return [
    `${file} was written: context ${context}, ${server}`,
    ending(report, isLogin),
    ...failover(report),
    ...(isShared ? ['The file holds no secret: give it to everybody.'] : []),
    ...(isOpen ? [`Everybody on this computer can read it, and the key in it: chmod 600 ${path}`] : []),
    `next: kubectl${from}${select} ${firstRequest(report, to, isLogin)}`,
  ];
}

/** Returns a request that the file's user may make. Only administrators may list nodes, and keelson does not know who will log in with OIDC. */
function firstRequest(
  { restricted, namespace }: KubeconfigReport,
  to: KubeconfigRequest['to'],
  isLogin: boolean,
): string {
  if (isLogin) return 'auth whoami';
  if (restricted !== true) return 'get nodes';
  // A merged context may have kept another namespace.
  return to.is === 'merge' && namespace !== undefined ? `get pods --namespace ${word(namespace)}` : 'get pods';
}
