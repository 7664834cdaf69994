import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type Browser, startBrowser } from './browser.ts';
import { hostileText, largePages, samplePages } from './samples.ts';

// Opens the pages of --html in a real browser. SCREENSHOTS=FOLDER keeps a picture of each page, width and colour scheme.

const folder = mkdtempSync(join(tmpdir(), 'keelson-pages-'));
const asked: string[] = [];
const server = createServer((request, response) => {
  asked.push(request.url ?? '');
  response.writeHead(404).end();
});
let browser: Browser;
let hostile = '';

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  hostile = hostileText(`http://127.0.0.1:${(server.address() as AddressInfo).port}/picture`);
  browser = await startBrowser();
});

afterAll(async () => {
  server.close();
  rmSync(folder, { recursive: true });
  await browser?.[Symbol.asyncDispose]();
});

async function open(name: string, page: string) {
  const file = join(folder, `${name}.html`);
  writeFileSync(file, page);
  const url = pathToFileURL(file).href;
  const { requests, complaints } = await browser.open(url);
  return { requests: requests.filter((one) => one !== url), complaints };
}

const LOOK = `({
  overflow: document.documentElement.scrollWidth - document.documentElement.clientWidth,
  ink: getComputedStyle(document.body).color,
})`;
const INK = { light: 'rgb(30, 36, 43)', dark: 'rgb(228, 231, 235)' };
const EFFECTS = `({ ran: window.ran === 1, elements: document.querySelectorAll('script, img').length })`;

async function expectFitting(name: string, schemes: readonly ('light' | 'dark')[]): Promise<void> {
  const { SCREENSHOTS: kept } = process.env;
  for (const width of [400, 1400]) {
    for (const scheme of schemes) {
      await browser.show(width, scheme);
      expect(await browser.value(LOOK), `${name}, ${width}, ${scheme}`).toEqual({ overflow: 0, ink: INK[scheme] });
      if (kept === undefined) continue;
      mkdirSync(kept, { recursive: true });
      writeFileSync(join(kept, `${name}-${width}-${scheme}.png`), await browser.screenshot());
    }
  }
}

it.each(Object.entries({ ...samplePages(), ...largePages() }))(
  'the page %s fits a phone and a desk, light and dark, and requests nothing',
  async (name, page) => {
    expect(await open(name, page)).toEqual({ requests: [], complaints: [] });
    await expectFitting(name, ['light', 'dark']);
  },
);

it('hostile text is shown as text, and does nothing', async () => {
  for (const [name, page] of Object.entries(samplePages(hostile))) {
    expect(await open(`hostile-${name}`, page), name).toEqual({ requests: [], complaints: [] });
    expect(await browser.value(EFFECTS), name).toEqual({ ran: false, elements: 0 });
    expect(await browser.value('document.body.textContent'), name).toContain(hostile);
    await expectFitting(`hostile-${name}`, ['light']);
  }
  expect(asked).toEqual([]);
});

it('the policy alone stops markup that was not escaped', async () => {
  const broken = (samplePages().plan ?? '').replace('<main>', `<main>${hostile}`);
  await open('broken', broken);
  expect({ ...(await browser.value<object>(EFFECTS)), asked }).toEqual({ ran: false, elements: 2, asked: [] });
  // Without the policy the same markup works, so the test can see a script and a request.
  await open('unprotected', broken.replace(/<meta http-equiv[^>]*>/, ''));
  expect({ ...(await browser.value<object>(EFFECTS)), asked }).toEqual({ ran: true, elements: 2, asked: ['/picture'] });
  asked.length = 0;
});

it('paper is light, and shows what a screen folds away', async () => {
  const folded = '<main><details><summary>more</summary><p id="folded">text</p></details>';
  await open('paper', (samplePages().plan ?? '').replace('<main>', folded));
  const isShown = 'document.getElementById("folded").checkVisibility()';
  await browser.show(700, 'dark');
  expect(await browser.value(isShown)).toBe(false);
  await browser.show(700, 'dark', 'print');
  expect(await browser.value(isShown)).toBe(true);
  expect(await browser.value(LOOK)).toEqual({ overflow: 0, ink: INK.light });
});
