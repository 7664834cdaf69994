import { KeelsonError } from '../../model/errors.ts';
import { document } from '../../operations/reports/document.ts';
import type { RotatedName, RotateRequest } from '../../operations/rotate.ts';
import type { Target } from '../../operations/target.ts';
import type { Handler } from '../define.ts';
import { openOptions, revertIn, withTarget } from '../open.ts';
import { shownBy } from '../run-and-show.ts';
import type { Session } from '../session.ts';
import { rotationLines } from '../views/human/rotation.ts';
import { showDryRun } from './plan.ts';

export const rotate: Handler = async (session, [named], options) => {
  if (options.status === true) return showStatus(session);
  const names = named as readonly (RotatedName | 'vault')[];
  if (names.length === 0)
    throw new KeelsonError('usage', 'no CA is named', {
      action:
        'Write keelson rotate all, or name some of etcd-ca, kubernetes-ca, front-proxy-ca, service-account-key and encryption-key.',
    });
  if (names.includes('vault')) {
    const hasMore = names.length > 1 || options.undo === true || options.dryRun === true || options.stolen === true;
    return rotateVault(session, hasMore, revertIn(session, options));
  }
  if (options.undo === true && options.stolen === true)
    throw new KeelsonError(
      'usage',
      '--undo cannot be combined with --stolen: it would roll the cluster back to the stolen keys',
      {
        action: 'Leave out one of the two.',
      },
    );
  const wanted = {
    names: names.filter((name) => name !== 'vault'),
    undo: options.undo === true,
    stolen: options.stolen === true,
  };
  return withTarget(
    session,
    async (target) => {
      if (options.dryRun !== true)
        return runRotation(session, target, { ...wanted, clientsReady: options.clientsReady === true });
      const { previewRotation } = await import('../../operations/rotate.ts');
      const request = { ...wanted, reading: shownBy(session, target).reading, signal: session.interruption.cancel };
      return showDryRun(session, await previewRotation(target, request));
    },
    { lenient: true, ...revertIn(session, options) },
  );
};

export async function runRotation(
  session: Session,
  target: Target,
  wanted: Pick<RotateRequest, 'names' | 'undo' | 'stolen' | 'clientsReady'>,
): Promise<number> {
  const operations = await import('../../operations/rotate.ts');
  const report = await operations.rotate(target, {
    ...shownBy(session, target),
    ...wanted,
    unasked: session.options.yes,
    confirm: () => session.confirm(`Run this pass on ${target.kind} ${target.name}?`),
    signals: session.interruption,
  });
  return report === null ? 1 : 0;
}

function showStatus(session: Session): Promise<number> {
  return withTarget(
    session,
    async (target) => {
      const report = await session.during(target.waitsFor, target.readRotation(session.interruption.cancel));
      await session.print(document('Rotation', report), () => rotationLines(report, target.kind));
      return 0;
    },
    // Showing the status of a rotation requires neither the software bundle nor the machines that are being removed.
    { software: 'if-readable', leaving: false },
  );
}

async function rotateVault(session: Session, hasMore: boolean, revert: ReturnType<typeof revertIn>): Promise<number> {
  if (hasMore)
    throw new KeelsonError(
      'usage',
      'keelson rotate vault takes no other argument, and no --undo, --dry-run or --stolen',
      {
        action: 'Run keelson rotate vault alone. It re-encrypts the vault’s files without asking for confirmation.',
      },
    );
  const { sealVaultAgain } = await import('../../operations/seal-again.ts');
  const report = await sealVaultAgain({ ...(await openOptions(session)), ...revert });
  await session.print(document('VaultSealed', report), () => [
    `The secrets in ${report.folder} have fresh keys. These can open them:`,
    ...report.recipients.map((recipient) => `  ${recipient}`),
    'Old copies of the directory can still be opened by everybody who could before.',
  ]);
  return 0;
}
