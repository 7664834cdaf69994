import { createHash } from 'node:crypto';
import { expect, it } from 'vitest';
import { maskOf } from './chart-mask.ts';

const word = 'Hu<nt&er/2';
const mask = maskOf({
  sources: [{ word, phrase: 'a correct horse', pin: 12_345_678 }],
  file: 'first: line\nsecond: staple',
  image: { repository: 'example/web', tag: 'v2.10' },
  resources: { limits: { memory: '512Mi' } },
  port: 8080,
  enabled: true,
});

it.each([
  word,
  `db://me/${word.toUpperCase()}?x`,
  '"Hu\\u003cnt\\u0026er/2"',
  'Hu&lt;nt&amp;er/2',
  encodeURIComponent(word),
  btoa(`admin:${word}`),
  createHash('sha256').update(word).digest('hex'),
  '1.2345678e+07',
  'horse',
  'staple',
])('masks a value that is rendered as %s', (text) => {
  expect(mask(`+  key: ${text}\n-  - --flag=${text}`)).toBe('+  key: [redacted]\n-  - --flag=[redacted]');
});

it('leaves the chart’s own text, images, resources, ports and switches readable', () => {
  const text = '+ image: example/horse:v2.10\n+ memory: 512Mi\n+ - --listen=:8080\n+ enabled: "true"\n- level: warn';
  expect(mask(text)).toBe(text);
});
