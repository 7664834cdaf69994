import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { startBrowser } from '../test/pages/browser.ts';
import { excerpt, readmeOutputs, terminalPicture } from './pictures/outputs.ts';

// `npm run pictures`: records the README's plan and the HTML report of docs/images from the simulation. The report needs Debian's chromium.

const root = join(import.meta.dirname, '..');
const REPORT = { width: 1000, height: 986 };

function save(name: string, content: string | Buffer): void {
  writeFileSync(join(root, 'docs/images', name), content);
  process.stdout.write(`wrote docs/images/${name}\n`);
}

const { plan, statusPage } = await readmeOutputs(readFileSync(join(root, 'README.md'), 'utf8'));
save('plan.svg', terminalPicture('keelson plan', excerpt(plan)));

await using browser = await startBrowser();
await browser.show(REPORT.width, 'light');
await browser.open(`data:text/html;charset=utf-8,${encodeURIComponent(statusPage)}`);
save('report.png', await browser.screenshot(REPORT.height));
