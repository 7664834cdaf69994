import { afterAll } from 'vitest';
import type { TestCluster } from '../e2e/harness.ts';
import { type LoginIssuer, startLoginIssuer } from '../e2e/login-issuer.ts';
import { createNodes } from '../e2e/nodes.ts';
import { journey } from './journey.ts';
import { auditCases, configureAudit } from './settings/audit.ts';
import { configureFiles, expectFilesInUse, fileCases, resetCase, writeFiles } from './settings/component-files.ts';
import { configureDrain, dnsCase, expectDnsBudget } from './settings/dns.ts';
import { driftCase } from './settings/drift.ts';
import { encryptionCases } from './settings/encryption.ts';
import { expectHardened, hardeningCase } from './settings/hardening.ts';
import { configureDeadLogin, createWaitingObjects, warningsCase } from './settings/warnings.ts';

// A control plane and a worker are bootstrapped with many settings, which change afterwards.

let login: LoginIssuer;
afterAll(() => login?.[Symbol.asyncDispose]());

async function create(): Promise<TestCluster> {
  const cluster = await createNodes({
    name: 'settings',
    machines: ['cp-0', 'worker-0'].map((name) => ({ name })),
    config: async (file, lab) => {
      login = await startLoginIssuer(lab.gateway, 'ES256');
      file.spec.hardening = 'cis';
      configureAudit(file);
      configureFiles(file);
      configureDeadLogin(file);
      configureDrain(file);
    },
  });
  writeFiles(cluster);
  return cluster;
}

// The warnings come before the hardening, which replaces the unreachable OIDC issuer. Encryption comes late, because its last case replaces both machines.
journey(create, [
  {
    name: 'the cluster is bootstrapped with hardening, an audit log, an admission configuration and a budget for CoreDNS',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      await createWaitingObjects(cluster);
      await expectFilesInUse(cluster);
      await expectHardened(cluster);
      await expectDnsBudget(cluster);
    },
  },
  ...auditCases,
  ...fileCases,
  warningsCase,
  hardeningCase(() => login),
  dnsCase,
  driftCase,
  ...encryptionCases,
  resetCase,
]);
