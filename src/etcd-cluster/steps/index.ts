import type { Step, StoredParams } from '../../steps/lib/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { setBackup } from './backup.ts';
import { setBootstrapped } from './bootstrapped.ts';
import { setCertificate } from './certificate.ts';
import { setCertificateReissued } from './certificate-reissued.ts';
import { setCertificatesReady } from './certificates-ready.ts';
import { setCertificatesShown } from './certificates-shown.ts';
import { setMemberJoins } from './member-joins.ts';
import { setMemberLeaves } from './member-leaves.ts';
import { setMemberMoves } from './member-moves.ts';
import { setMemberRenewed } from './member-renewed.ts';
import { setMembersBack } from './members-back.ts';
import { setMembersReady } from './members-ready.ts';
import { setMembersRestarted } from './members-restarted.ts';
import { setObject } from './object.ts';
import { setRebuilt } from './rebuilt.ts';
import { setRemoved } from './removed.ts';
import { setRestored } from './restored.ts';
import { setRotationEnded, setRotationMoved, setRotationProved } from './rotation.ts';
import { setTrust } from './trust.ts';
import { setTrustRenewed } from './trust-renewed.ts';
import { setUpdatesHeld } from './updates-held.ts';
import { setVaultRetired } from './vault-retired.ts';
import { setVolumeGrown } from './volume-grown.ts';

export const setStepKinds: readonly Step<StoredParams, EtcdClusterView>[] = [
  setObject,
  setCertificatesReady,
  setMembersReady,
  setMembersBack,
  setMembersRestarted,
  setRebuilt,
  setBootstrapped,
  setMemberJoins,
  setMemberLeaves,
  setMemberRenewed,
  setUpdatesHeld,
  setTrust,
  setTrustRenewed,
  setCertificate,
  setCertificateReissued,
  setCertificatesShown,
  setRotationMoved,
  setRotationProved,
  setRotationEnded,
  setMemberMoves,
  setVolumeGrown,
  setBackup,
  setRestored,
  setVaultRetired,
  setRemoved,
];
