import { expect, it } from 'vitest';
import { bypassesProxy } from './proxy.ts';

it.each([
  ['10.0.0.5', 'localhost, 10.0.0.0/8', true],
  ['10.0.0.5', '10.0.0.5:6443', true],
  ['10.0.0.5', '10.0.0.*,.5', false],
  ['10.0.0.5', '', false],
  ['fd00::5', 'fd00::/64', true],
  ['api.example.com', '.example.com', true],
  ['api.example.com', 'Example.com', true],
  ['api.example.com', 'ample.com,10.0.0.0/8', false],
  ['api.example.com', '*', true],
])('%s with NO_PROXY=%s bypasses the proxy: %s', (host, noProxy, bypasses) => {
  expect(bypassesProxy(host, noProxy)).toBe(bypasses);
});
