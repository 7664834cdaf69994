import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import {
  AT,
  etcdLayout,
  failedRun,
  hostileText,
  largePages,
  layoutWith,
  samplePages,
  setStatus,
  textOf,
} from '../../../../test/pages/samples.ts';
import { hostId } from '../../../model/ids.ts';
import { noRun } from '../../../operations/reports/run-report.ts';
import type { Plan } from '../../../plan/types.ts';
import { diffLines } from '../../../steps/lib/diff.ts';
import { emptyReport, healthyReport, plan, planReport, refusal, statusReport } from '../../testing/reports.ts';
import { html } from './html.ts';
import { planPage, runPage, setStatusPage, statusPage } from './index.ts';

const pages = { ...samplePages(), ...largePages() };
const text = (name: string): string => textOf(pages[name] ?? '');
const plainRun = { damage: [], verbose: false, at: AT };

function expectInOrder(page: string, parts: readonly string[]): void {
  let rest = page;
  for (const part of parts) {
    expect(rest).toContain(part);
    rest = rest.slice(rest.indexOf(part) + part.length);
  }
}

function pageWith(more: Partial<Plan>): string {
  return textOf(
    planPage({ ...planReport, result: { ok: true, plan: { ...plan, ...more }, warnings: [] } }, etcdLayout),
  );
}

describe('the template', () => {
  it('escapes text, and keeps its own markup', () => {
    expect(html`<p title="${`"'`}">${['<&>', html`<b>${0}</b>`, null, false]}</p>`.toString()).toBe(
      '<p title="&#34;&#39;">&#60;&#38;&#62;<b>0</b></p>',
    );
  });
  it('takes no object for markup', () => {
    expect(html`${{ toString: () => '<b>' } as never}`.toString()).toBe('&#60;b&#62;');
  });
  it('lets no text colour or reorder what follows', () => {
    expect(html`${'a\u001b[31mb\u202ec\u0000'}`.toString()).toBe('ab�c�');
  });
});

describe('every page', () => {
  it.each(Object.entries(pages))('%s allows its own stylesheet, and refers to nothing else', (_name, page) => {
    const digest = createHash('sha256')
      .update(/<style>([^<]*)<\/style>/.exec(page)?.[1] ?? '')
      .digest('base64');
    expect(page).toContain(`"default-src 'none'; style-src 'sha256-${digest}'; base-uri 'none'; form-action 'none'"`);
    expect(page).not.toMatch(/<script| src=| style=|href="[^#]|url\(|@import|undefined|NaN|\[object/);
    for (const [, id] of page.matchAll(/href="#([^"]*)"/g)) expect(page).toContain(`id="${id}"`);
  });
  const hostile = hostileText('http://127.0.0.1:1/');
  it.each(Object.entries(samplePages(hostile)))('%s shows hostile text as text', (_name, page) => {
    expect(page).not.toMatch(/<script|<img|onerror="/);
    expect(textOf(page)).toContain(hostile);
  });
});

describe('secrets that people have written into files', () => {
  const diffs = [
    ['-Environment="HTTPS_PROXY=http://ops:s3cr3t@proxy:3128"'],
    ['+    - --oidc-client-secret=s3cr3t'],
    ['+kubeadm join --token s3cr3t'],
    ['-  password = "one s3cr3t"'],
    ['+  "token": "s3cr3t",'],
    ['+    client-key-data: s3cr3t'],
    ['     - name: AWS_SECRET_ACCESS_KEY', '-      value: s3cr3t', '+      value: s3cr3t2'],
    ['+-----BEGIN EC PRIVATE KEY-----', '+s3cr3t', '+-----END EC PRIVATE KEY-----'],
    ['------BEGIN PRIVATE KEY-----', '-s3cr3t', '...'],
    ['+AGE-SECRET-KEY-1S3CR3T'],
  ];
  const withDiff = (diff: readonly string[]): string =>
    pageWith({ steps: plan.steps.slice(0, 1).map((step) => ({ ...step, changes: [{ summary: 'change x', diff }] })) });

  it.each(diffs)('are hidden: %s', (...diff) => {
    const error = { code: 'step.not-settled', message: 'no', action: 'Look.', output: diff.join('\n') } as const;
    const made = diffLines('', [...diff.map((line) => line.slice(1)), 'next: line'].join('\n'));
    for (const page of [withDiff(made), textOf(runPage({ ...failedRun, error }, plainRun))]) {
      expect(page).not.toMatch(/s3cr3t/i);
      expect(page).toContain('[redacted]');
    }
    expect(withDiff(made)).toContain('+next: line');
  });
  it('leave other settings readable', () => {
    const diff = ['+--token-auth-file=/etc/tokens', '+secretName: etcd-ca', '+automountServiceAccountToken: false'];
    expect(withDiff(diffLines('', diff.map((line) => line.slice(1)).join('\n')))).toContain(diff.join(' '));
  });
});

describe('a plan', () => {
  it('shows what stays up, and then its steps in order with their diffs', () => {
    expectInOrder(text('plan'), [
      '4 steps on 2 machines: 2 safe, 2 disruptive',
      plan.digest,
      'the clock of etcd-2 is 40 s ahead',
      'What stays up meanwhile',
      'etcd-1 2 of 3 stay up, 2 needed',
      'etcd-0 2 of 3 stay up, 2 needed',
      'Without a disruptive or destructive step: etcd-2',
      'etcd-2 no step',
      '1 mark etcd-0',
      '2 let the kubelet run etcd on etcd-1 disruptive',
      '- - --snapshot-count=10000 + - --snapshot-count=20000',
      '3 let the kubelet run etcd on etcd-0 disruptive',
      'waits for step 2',
      '4 record in the vault',
    ]);
  });
  it('says why it is refused, or that there is nothing to do', () => {
    expectInOrder(text('refused'), ['Refused', refusal.message, refusal.action, refusal.code]);
    expectInOrder(textOf(planPage({ ...planReport, unfit: [refusal] }, etcdLayout)), [
      'Refused until',
      refusal.message,
    ]);
    expect(textOf(planPage(emptyReport, etcdLayout))).toContain('Nothing to do');
  });
  it('names machines that leave, and the plan that follows', () => {
    const leaving = [
      { host: hostId('etcd-3'), address: '10.77.0.13', role: 'etcd', answers: true, replaced: false },
    ] as const;
    expectInOrder(pageWith({ leaving, later: { when: 'etcd is ready', hosts: [] } }), [
      'Another plan may follow when etcd is ready.',
      'Taken out of the cluster permanently',
      'etcd-3 10.77.0.13, etcd: its member leaves etcd',
    ]);
  });
  it('for 1,000 machines shows the same step once, and the one that differs by itself', () => {
    expectInOrder(text('large-plan'), [
      '10 at a time (workers)',
      '1 restart the kubelet of worker-0',
      '995 more machines get the same step, between steps 2 and 997. worker-1 to worker-6, worker-8 to worker-996',
      '8 restart the kubelet of worker-7',
      '-maxPods: 30',
    ]);
    expect(pages['large-plan']?.length).toBeLessThan(60_000);
  });
});

describe('a status', () => {
  it('shows machines by zone with roles and versions, and the zone that the quorum depends on', () => {
    expectInOrder(textOf(statusPage(healthyReport, layoutWith(1))), [
      'Healthy; it tolerates 1 failure',
      '3 of 3 voters healthy, 2 needed',
      'room-1 3 machines, 2 voters Without this zone, etcd has no quorum.',
      'cp-0 healthy control plane · etcd leader 10.77.0.20 Kubernetes v1.36.3 etcd 3.6.8',
      'worker-0 healthy worker',
      'room-2 1 machine, 1 voter cp-2',
    ]);
  });
  it('never calls a machine healthy that is ill, unknown or foreign', () => {
    expect(text('etcd')).toContain('etcd-2 not known');
    for (const state of ['cp-1 API not ready', 'cp-2 not known', 'worker-0 not ready', 'stranger not in cluster.yaml'])
      expect(text('cluster')).toContain(state);
  });
  it('has backups, certificates and the end of support in the order of time', () => {
    expectInOrder(text('etcd'), [
      'No backups are scheduled',
      'Certificates 2026-12-10 ends in 18 days',
      'Support for Kubernetes 1.36 2027-06-28',
      'Certificate authorities 2036-11-18',
      'not on etcd-1',
    ]);
    expect(text('cluster')).toContain('Last backup 2026-11-21 4 hours ago');
    const later = textOf(statusPage({ ...statusReport, at: '2026-12-20T10:00:00.000Z' }, etcdLayout));
    expect(later).toContain('Certificates 2026-12-10 ended 10 days ago');
  });
  it('of 1,000 machines shows the one in trouble, and counts the others', () => {
    expectInOrder(text('large-status'), [
      '333 workers each healthy kubelet v1.36.3 worker-0 to worker-332',
      'worker-500 not ready',
      '97 workers each healthy kubelet v1.35.4',
      'Support for Kubernetes 1.35',
      '999 of 1000 ready',
    ]);
    expect(pages['large-status']?.length).toBeLessThan(60_000);
  });
  it('of an etcd on Kubernetes shows its pods by zone', () => {
    expectInOrder(text('pods'), [
      'Not healthy, 2 of 3 members ready',
      'zone-2',
      'etcd-2 not ready',
      'its volume is lost',
      'Certificate etcd-server 2027-02-01',
    ]);
    expect(textOf(setStatusPage({ ...setStatus, exists: false, findings: [] }, AT))).toContain('There is none yet');
  });
});

it('production shows each demand under its heading, with what to do', () => {
  expectInOrder(text('production'), [
    '1 requirement is not met',
    'Production control plane ✓ several control planes met 3 control planes',
    'room for the loss of a node could not be judged',
    'quotas not met shop has none Next: namespaces: [{ name: shop }]',
    'room-1',
    'Support for Kubernetes 1.36',
  ]);
});

describe('a run', () => {
  it('shows the failure first, and then each step with its times', () => {
    expectInOrder(text('run'), [
      'Failed 4 steps: 1 changed something, 1 already right, 1 failed, 1 not started.',
      'ops@desk',
      'etcd-0 does not answer Next: Look at the machine. line 1 line 2',
      'changed etcd-1 · began 10:15:03 · took 4.0 s · 2 tries · disruptive',
      'not started',
    ]);
    expect(text('run').match(/does not answer/g)).toHaveLength(1);
  });
  it('has the output of steps that went well only with -v', () => {
    expect(text('run')).not.toContain('[certs] Generating');
    expect(textOf(runPage(failedRun, { ...plainRun, verbose: true }))).toContain('[certs] Generating');
  });
  it('gives many steps of one kind one row, but never a failed one', () => {
    const steps = failedRun.steps
      .slice(1, 3)
      .flatMap((step) => Array.from({ length: 30 }, (_, n) => ({ ...step, on: hostId(`worker-${n}`) })));
    const page = runPage({ ...failedRun, steps }, plainRun);
    expect(textOf(page)).toContain('with 29 more of this kind');
    expect(page.match(/id="step-/g)).toHaveLength(31);
  });
  it('with a damaged journal says so', () => {
    const page = runPage({ ...noRun, damaged: true }, { ...plainRun, damage: ['  damaged lines of the journal: 2'] });
    expectInOrder(textOf(page), ['Not known, its journal is damaged', 'Damaged lines of the journal: 2']);
  });
});
