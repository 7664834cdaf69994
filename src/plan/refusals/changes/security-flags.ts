import { refusedArgument } from '../../../config/refused-argument.ts';
import { finding } from '../../../model/finding.ts';
import { type SecurityFlag, securityFlags } from '../../../state/adoption/security-flags.ts';
import { unusableIn } from '../../needs.ts';
import type { PlanRefusal } from '../types.ts';

/**
 * Refuses a plan that would remove or change a security flag that somebody other than keelson has set. Security flags are those for encryption, authentication,
 * authorization or audit.
 */
export const foreignSecurityFlags: PlanRefusal = (view) =>
  // A flag may come from a patch that could not be read. No manifest is written then.
  (unusableIn(view).some(({ input }) => input === 'patches') ? [] : securityFlags(view).foreign).map((flag) => {
    const { host, path, name, value } = flag;
    // The value is hidden if the flag's name suggests a secret.
    const shown = /secret|password/.test(name) ? `--${name}` : `--${name}=${value}`;
    const message = `${path} on ${host} has ${shown}, which keelson has not applied and would remove`;
    return finding('change.security-flag', 'error', message, { host, action: waysOn(flag) });
  });

function waysOn({ of, name, value }: SecurityFlag): string {
  const list = of === 'etcd' ? 'spec.etcd.extraArgs' : `spec.controlPlane.${of}.extraArgs`;
  const byHand = 'undo the edit in the manifest';
  const keep =
    refusedArgument(of, name, value) === undefined
      ? `To keep it, add it to ${list}, and mount its files with extraVolumes.`
      : 'cluster.yaml cannot have this flag with this value.';
  if (name === 'authorization-mode') return `${keep} To drop it, ${byHand}, or set it to Node,RBAC in that list.`;
  const omit = refusedArgument(of, name, null) === undefined ? `, or add { name: ${name}, omit: true } to ${list}` : '';
  const risk = name === 'encryption-provider-config' ? ' Without it, API servers cannot read encrypted Secrets.' : '';
  return `${keep} To drop it, ${byHand}${omit}.${risk}`;
}
