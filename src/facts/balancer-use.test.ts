import { expect, it } from 'vitest';
import { desire } from '../desired/desire.ts';
import { hostId } from '../model/ids.ts';
import { stackedConfig } from '../testing/views/stacked.ts';
import { balancerUseProbe } from './balancer-use.ts';

const desired = desire(stackedConfig({ source: 'preinstalled' }), { is: 'absent' }, { source: 'preinstalled' });
const on = hostId('cp-0');

function used(program: string, lines: readonly string[], exitCode = 0) {
  const stdout = `program=${program}\n${lines.join('\n')}\n\n`;
  return balancerUseProbe
    .parse([{ exitCode, stdout, stderr: '' }], desired, on, { sentAt: 0, receivedAt: 0 })
    .get(program);
}

const ENVIRONMENT =
  'Environment=CONFIG=/etc/haproxy/haproxy.cfg PIDFILE=/run/haproxy.pid "EXTRAOPTS=-S /run/haproxy-master.sock"';
const starts = (line: string): string => `ExecStart={ path=/x ; argv[]=${line} ; ignore_errors=no ; pid=0 }`;
const DEBIAN = starts('/usr/sbin/haproxy -Ws -f $CONFIG -p $PIDFILE $EXTRAOPTS');

it('finds nobody in a service as Debian brings it', () => {
  expect(used('haproxy', [ENVIRONMENT, DEBIAN, 'packaged=yes'])).toEqual({ link: null, packaged: true, besides: [] });
  const keepalived = [starts('/usr/sbin/keepalived --dont-fork $DAEMON_ARGS'), 'set=DAEMON_ARGS=""'];
  expect(used('keepalived', keepalived)).toEqual({ link: null, packaged: false, besides: [] });
});

it('finds nobody in a service as Red Hat’s family brings it, which also reads an empty directory', () => {
  const lines = [
    'Environment=CONFIG=/etc/haproxy/haproxy.cfg PIDFILE=/run/haproxy.pid CFGDIR=/etc/haproxy/conf.d',
    starts('/usr/sbin/haproxy -Ws -f $CONFIG -f $CFGDIR -p $PIDFILE $OPTIONS'),
    'seen=/etc/haproxy/conf.d',
  ];
  expect(used('haproxy', lines)?.besides).toEqual([]);
});

it.each<[string, string, readonly string[], readonly string[]]>([
  [
    'another file by EXTRAOPTS',
    'haproxy',
    [ENVIRONMENT, DEBIAN, 'set=EXTRAOPTS="-f /srv/web.cfg"', 'seen=/srv/web.cfg', 'says=/srv/web.cfg|/srv/web.cfg'],
    ['/srv/web.cfg'],
  ],
  ['another file by CONFIG', 'haproxy', [ENVIRONMENT, DEBIAN, "set=CONFIG='/srv/web.cfg'"], ['/srv/web.cfg']],
  [
    'a directory by a drop-in',
    'haproxy',
    [
      starts('/usr/sbin/haproxy -f /etc/haproxy -- /srv/last.cfg'),
      'seen=/etc/haproxy',
      'says=/etc/haproxy|/etc/haproxy/haproxy.cfg',
      'says=/etc/haproxy|/etc/haproxy/web.cfg',
    ],
    ['/etc/haproxy/web.cfg', '/srv/last.cfg'],
  ],
  [
    'a directory that is empty',
    'haproxy',
    [starts('/usr/sbin/haproxy -f /etc/haproxy/haproxy.cfg -f /etc/haproxy/conf.d'), 'seen=/etc/haproxy/conf.d'],
    [],
  ],
  [
    'what runs was started otherwise',
    'haproxy',
    [ENVIRONMENT, DEBIAN, 'argv=haproxy', 'argv=-Ws', 'argv=-f', 'argv=/srv/old.cfg'],
    ['/srv/old.cfg'],
  ],
  ['keepalived’s other way to say it', 'keepalived', [starts('/usr/sbin/keepalived -nf/srv/k.conf')], ['/srv/k.conf']],
  [
    'its long one',
    'keepalived',
    [starts('/usr/sbin/keepalived --use-file=${D}/k.conf'), 'set=D=/srv'],
    ['/srv/k.conf'],
  ],
  ['a container', 'haproxy', [starts('/usr/bin/docker run haproxy')], ['/usr/bin/docker']],
])('%s', (_what, program, lines, besides) => expect(used(program, lines)?.besides).toEqual(besides));

it('is unknown when the machine does not tell', () => {
  expect(() => used('haproxy', [], 1)).toThrow('exit code 1');
});
