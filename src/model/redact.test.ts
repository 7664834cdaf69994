import { expect, it } from 'vitest';
import { withoutSecretValues } from './redact.ts';

it.each([
  ["proxy: http://me:it's@x@proxy:3128", 'proxy: http://#@proxy:3128'],
  ['HTTPS_PROXY=me:x@proxy:3128', 'HTTPS_PROXY=me:#@proxy:3128'],
  ['curl -u me:x -H "Authorization: Bearer x" h/?token=x', 'curl -u me:# -H "Authorization: #" h/?token=#'],
  ['smtp_auth_password: two words\r\nuser: me', 'smtp_auth_password: #\nuser: me'],
  ['- --client-secret=two words\n- --v=2', '- --client-secret=#\n- --v=2'],
  ['password: |\n  a: x\n\n  y\nuser: me', 'password: #\n  #\n\n  #\nuser: me'],
  [
    '- name: DB_PASS\n  value: >\n    x\n- name: A\n  value: b',
    '- name: DB_PASS\n  value: #\n    #\n- name: A\n  value: b',
  ],
  ['[{name: TOKEN, value: x}, {value: x, name: TOKEN}]', '[{name: TOKEN, value: #}, {value: #, name: TOKEN}]'],
  ['{"name":"TOKEN","value":"x\\"y"}', '{"name":"TOKEN","value":#}'],
  ['a: "{\\"apiKey\\":\\"x y\\"}"', 'a: "{\\"apiKey\\":#}"'],
  ['args: [--password, x, --v, "2"]', 'args: [--password, #, --v, "2"]'],
  ['["--client-secret","x y"]', '["--client-secret",#]'],
  ['args:\n  - --client-secret\n  - two words\n  - serve', 'args:\n  - --client-secret\n  - #\n  - serve'],
  ['[\n  "--api-key",\n  "x"\n]', '[\n  "--api-key",\n  #\n]'],
  ['run --api-key x --v 2', 'run --api-key # --v 2'],
  ['password= x', 'password= #'],
  ['url: postgres://app:x/b64+=@db/app', 'url: postgres://#@db/app'],
  ['  auth = "eDp5"', '  auth = #'],
  ['staticPodURLHeader:\n  X-Own:\n  - x\nport: 1', 'staticPodURLHeader:\n  #\n  - #\nport: 1'],
  ['-----BEGIN PRIVATE KEY-----\nx\n-----END PRIVATE KEY-----\na: b', '#\n#\n#\na: b'],
])('masks %j, and keeps its lines', (text, shown) => {
  const masked = shown.replaceAll('#', '[redacted]');
  expect(withoutSecretValues(text)).toBe(masked);
  expect(withoutSecretValues(masked)).toBe(masked);
});

it.each([
  'secret:\n  secretName: tls\n  items:\n  - a',
  'authorization: {mode: Webhook}',
  '- --initial-cluster-token=lab-1\n- --client-cert-auth=true\n- --password=$(PASSWORD)',
  '- name: A\n  value: b\n- name: TOKEN\n  valueFrom: {}',
  'image: web:1@sha256:0123',
  'name: oidc:alice@example.com',
  'ssh://backup@10.0.0.9:2222/srv',
  'password: ""',
  '- --use-token\n- --v=2',
  '- args:\n  - --use-token\n- name: next',
  'args: [--use-token, --v=2]',
  'oci://registry.example.com:5000/charts/web@sha256:0123',
  'https://[2001:db8::1]:5000/web@sha256:0123',
])('leaves %j readable', (text) => {
  expect(withoutSecretValues(text)).toBe(text);
});
