import { expect, it } from 'vitest';
import { forwardsToNode } from './outside-dns.ts';

const FORWARD = '    forward . /etc/resolv.conf {\n       max_concurrent 1000\n    }\n';
const root = (lines: string): string => `.:53 {\n    health {\n       lameduck 5s\n    }\n${lines}    loop\n}\n`;

it.each([
  ['kubeadm’s Corefile', root(FORWARD), true],
  ['one with a stub domain', `corp.example:53 {\n    forward . 10.0.0.53\n}\n${root(FORWARD)}`, true],
  ['one that forwards nowhere', root(''), false],
  ['one with a comment', root('    # forward . /etc/resolv.conf\n'), false],
  ['one with a further name server', root('    forward . /etc/resolv.conf 10.0.0.53\n'), false],
  ['one that forwards only a domain', `corp.example.:53 {\n${FORWARD}}\n${root('')}`, false],
])('tells whether %s forwards all names to the node’s name servers', (_name, corefile, expected) => {
  expect(forwardsToNode(corefile)).toBe(expected);
});
