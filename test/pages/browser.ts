import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import { installPackages } from '../../lab/prerequisites.ts';

// Drives Debian's chromium over the DevTools protocol: JSON messages on two pipes, each ended by a zero byte.

const CHROMIUM = '/usr/bin/chromium';

const FLAGS = [
  '--headless',
  '--remote-debugging-pipe',
  // The sandbox does not start for root, and the end-to-end tests run as root.
  '--no-sandbox',
  '--disable-gpu',
  '--disable-dev-shm-usage',
  '--disable-extensions',
  '--disable-background-networking',
  '--disable-component-update',
  '--no-first-run',
  '--no-proxy-server',
  '--hide-scrollbars',
  // The browser can reach nothing but the test's own server.
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
];

interface Message {
  id?: number;
  method?: string;
  params?: { request?: { url: string }; entry?: { text: string } };
  result?: unknown;
  error?: { message: string };
}

export interface Browser extends AsyncDisposable {
  /** Calls a method of the protocol in the one tab. */
  send: <T>(method: string, params?: object) => Promise<T>;
  /** Loads a page. Returns the URLs that the tab has requested, and what the browser has complained about. */
  open: (url: string) => Promise<{ requests: readonly string[]; complaints: readonly string[] }>;
  show: (width: number, scheme: 'light' | 'dark', media?: 'screen' | 'print') => Promise<void>;
  /** Returns the value of an expression in the page. The page's own policy does not apply to it. */
  value: <T>(expression: string) => Promise<T>;
  /** Returns a PNG of the page, up to this height. */
  screenshot: (most?: number) => Promise<Buffer>;
}

/** Starts the browser, and installs it first if it is missing. */
export async function startBrowser(): Promise<Browser> {
  if (!existsSync(CHROMIUM)) await installPackages(['chromium'], (line) => process.stdout.write(`${line}\n`));
  const events: Message[] = [];
  let loaded = (): void => {};
  const { call, close } = connect((event) => (event.method === 'Page.loadEventFired' ? loaded() : events.push(event)));
  const { targetId } = await call<{ targetId: string }>('Target.createTarget', { url: 'about:blank' });
  const { sessionId } = await call<{ sessionId: string }>('Target.attachToTarget', { targetId, flatten: true });
  const send: Browser['send'] = (method, params = {}) => call(method, params, sessionId);
  await Promise.all(['Page', 'Network', 'Log'].map((domain) => send(`${domain}.enable`)));
  const value = async <T>(expression: string): Promise<T> => {
    const asked = { expression, returnByValue: true };
    const answer = await send<{ result: { value: T }; exceptionDetails?: object }>('Runtime.evaluate', asked);
    if (answer.exceptionDetails !== undefined) throw new Error(JSON.stringify(answer.exceptionDetails));
    return answer.result.value;
  };
  return {
    send,
    value,
    open: async (url) => {
      events.length = 0;
      await Promise.all([new Promise<void>((resolve) => (loaded = resolve)), send('Page.navigate', { url })]);
      const sent = events.filter(({ method }) => method === 'Network.requestWillBeSent');
      return {
        requests: sent.flatMap(({ params }) => params?.request?.url ?? []),
        complaints: events.flatMap(({ params }) => params?.entry?.text ?? []),
      };
    },
    show: async (width, scheme, media = 'screen') => {
      await send('Emulation.setDeviceMetricsOverride', { width, height: 800, deviceScaleFactor: 1, mobile: false });
      await send('Emulation.setEmulatedMedia', { media, features: [{ name: 'prefers-color-scheme', value: scheme }] });
    },
    screenshot: async (most = 4000) => {
      const [width, height] = await value<[number, number]>('[innerWidth, document.documentElement.scrollHeight]');
      const clip = { x: 0, y: 0, width, height: Math.min(height, most), scale: 1 };
      const { data } = await send<{ data: string }>('Page.captureScreenshot', { clip, captureBeyondViewport: true });
      return Buffer.from(data, 'base64');
    },
    [Symbol.asyncDispose]: close,
  };
}

function connect(onEvent: (event: Message) => unknown) {
  const profile = mkdtempSync(join(tmpdir(), 'keelson-browser-'));
  const child = spawn(CHROMIUM, [...FLAGS, `--user-data-dir=${profile}`], {
    stdio: ['ignore', 'ignore', 'pipe', 'pipe', 'pipe'],
  });
  const [, , stderr, input, output] = child.stdio as unknown as [null, null, Readable, Writable, Readable];
  let said = '';
  stderr.on('data', (more) => (said += more));
  // A write fails only when the browser has ended, and `ended` reports that.
  input.on('error', () => {});
  const ended = once(child, 'exit');
  const waiting = new Map<number, (answer: Message) => void>();
  let rest = '';
  output.setEncoding('utf8').on('data', (more: string) => {
    const texts = `${rest}${more}`.split('\0');
    rest = texts.pop() ?? '';
    for (const message of texts.map((text) => JSON.parse(text) as Message))
      (message.id === undefined ? onEvent : waiting.get(message.id))?.(message);
  });
  const call = async <T>(method: string, params: object = {}, sessionId?: string): Promise<T> => {
    const id = waiting.size + 1;
    const answered = new Promise<Message>((resolve) => waiting.set(id, resolve));
    input.write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    const gone = ended.then((): Message => ({ error: { message: `chromium has ended:\n${said}` } }));
    const { result, error } = await Promise.race([answered, gone]);
    if (error !== undefined) throw new Error(`${method}: ${error.message}`);
    return result as T;
  };
  const close = async (): Promise<void> => {
    // The browser may end before it answers.
    await call('Browser.close').catch(() => {});
    await ended;
    rmSync(profile, { recursive: true, force: true, maxRetries: 5 });
  };
  return { call, close };
}
