import { createHash } from 'node:crypto';
import { NAME_AND_VERSION } from '../../version.ts';
import { type Content, html } from './html.ts';
import { capital, type Fact, facts, sign, utc } from './parts.ts';
import { stylesheet } from './stylesheet.ts';
import type { Toned } from './tone.ts';

interface Page {
  /** The kind of report, such as `Plan`. */
  kind: string;
  /** What the report is about, such as `Cluster lab`. */
  subject: string;
  /** The time of the report, in ISO 8601. */
  at: string;
  /** The report's conclusion in one sentence. */
  verdict: Toned;
  /** What the reader must know besides the verdict. */
  remarks?: readonly string[];
  facts: readonly Fact[];
  body: Content;
}

/** Returns a complete HTML file. Its Content Security Policy allows only its own stylesheet: no scripts, requests or forms. */
export function page({ kind, subject, at, verdict, remarks = [], facts: known, body }: Page): string {
  const digest = createHash('sha256').update(stylesheet.toString()).digest('base64');
  return html`<!doctype html>
    <html lang="en-GB">
    <head>
    <meta charset="utf-8">
    <meta name="generator" content="${NAME_AND_VERSION}">
    <meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'sha256-${digest}'; base-uri 'none'; form-action 'none'">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <title>${kind}: ${subject}, ${utc(at)}</title>
    <style>${stylesheet}</style>
    </head>
    <body>
    <header>
    <p class="kind"><b>${kind}</b><span>${utc(at)}</span></p>
    <h1>${subject}</h1>
    <div class="verdict ${verdict.tone}">${sign(verdict.tone)}<div>
    <p class="answer">${capital(verdict.text)}</p>${remarks.map((remark) => html`<p>${capital(remark.trim())}</p>`)}
    </div></div>
    ${facts(known)}
    </header>
    <main>${body}</main>
    <footer>Written by ${NAME_AND_VERSION}, which makes and maintains Kubernetes and etcd clusters. This report is a record, and does not update itself.</footer>
    </body>
    </html>
  `.toString();
}
