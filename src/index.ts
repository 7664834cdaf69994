/**
 * keelson as a library, with the operations of the command line. The library never prints, asks questions or ends the process.
 * This example makes a cluster match its cluster.yaml, but only if no step disturbs the cluster:
 *
 * ```js
 * const cluster = await openTarget({ file: process.argv[2] ?? './cluster.yaml' });
 * try {
 *   const run = await apply(cluster, {
 *     // Answers what keelson apply asks at a terminal.
 *     confirm: async ({ steps }) => steps.every(({ risk }) => risk === 'safe'),
 *     note: console.log,
 *   });
 *   console.log(run === null ? 'not confirmed' : run.outcome);
 * } catch (error) {
 *   console.log(`${error.code}: ${error.message}`);
 *   process.exitCode = 1;
 * } finally {
 *   // Closes the connections; without it Node.js does not end.
 *   await cluster[Symbol.asyncDispose]();
 * }
 * ```
 */

export type { ClusterConfig } from './config/schema.ts';
export type { Ports, RunSignals } from './engine/types.ts';
export { type ErrorCode, errorCodes } from './model/codes.ts';
export type { Consent } from './model/consent.ts';
export { type ErrorDetails, type ErrorJson, KeelsonError } from './model/errors.ts';
export type { EventStep, RunEvent } from './model/events.ts';
export type { Finding, Severity } from './model/finding.ts';
export { type Digest, type HostId, hostId, OPERATOR, type RunId, type StepId } from './model/ids.ts';
export { Secret } from './model/secret.ts';
export { type ApplyRequest, type Asks, apply, type PreviewRequest, preview } from './operations/apply.ts';
export {
  type AuditEvent,
  type AuditReport,
  type AuditRequest,
  type AuditSource,
  readAudit,
} from './operations/audit.ts';
export type { BackupAccess } from './operations/backup/access.ts';
export { lastSaved, type SavedBefore, saveBefore } from './operations/backup/before-restore.ts';
export { type BackupReport, type BackupRequest, createBackup } from './operations/backup/create.ts';
export { backupFromMember, latestMember } from './operations/backup/from-member.ts';
export type { BackupList, StoredBackup } from './operations/backup/list.ts';
export { openBackup } from './operations/backup/open-backup.ts';
export { isGone, planRebirth, type Rebirth } from './operations/backup/rebuild-cluster.ts';
export { planRestore, type RestoreRequest } from './operations/backup/restore.ts';
export {
  backupToRestore,
  type FetchRequest,
  fetchBackup,
  giveAccess,
  listBackups,
} from './operations/backup/targets.ts';
export { type Unpacked, unpackBackup } from './operations/backup/unpack.ts';
export { type BackupContents, verifyBackup } from './operations/backup/verify.ts';
export { type BundleReport, type BundleRequest, createBundle } from './operations/bundle/create.ts';
export { runCheck } from './operations/check.ts';
export {
  type CertificatesReport,
  type ListedCertificate,
  readCertificates,
} from './operations/credentials/certificates.ts';
export {
  type EtcdClientReport,
  type EtcdClientRequest,
  type EtcdClientSources,
  makeEtcdClient,
  openEtcdClient,
} from './operations/credentials/etcd-client.ts';
export { type KubeconfigReport, type KubeconfigRequest, openKubeconfig } from './operations/credentials/kubeconfig.ts';
export { type LoginReport, type LoginRequest, storeLogins } from './operations/credentials/login.ts';
export { type DrillRequest, drillBackup } from './operations/drill/drill.ts';
export type { DrillReport, Rehearsal } from './operations/drill/report.ts';
export {
  type EtcdClusterContext,
  type OpenEtcdClusterOptions,
  openEtcdCluster,
} from './operations/etcd-cluster/open.ts';
export { readEtcdCluster } from './operations/etcd-cluster/read.ts';
export {
  type EtcdClusterRenderReport,
  type RenderEtcdClusterOptions,
  renderEtcdCluster,
} from './operations/etcd-cluster/render.ts';
export { restoreOfSet, saveSetBefore } from './operations/etcd-cluster/restore.ts';
export { applyEtcdCluster, planEtcdCluster } from './operations/etcd-cluster/run.ts';
export type { EtcdClusterStatus } from './operations/etcd-cluster/status.ts';
export { explainField, type FieldReport } from './operations/explain-field.ts';
export {
  type ClusterAnswers,
  clusterFile,
  type EtcdClusterAnswers,
  etcdClusterFile,
  writeClusterFile,
} from './operations/init.ts';
export { type HostLock, type LockReport, readLock, type StealReport, unlock } from './operations/lock.ts';
export type { MachineChoice } from './operations/machines/machine-choice.ts';
export { forgetMachines, keepMachines, recordReplacements, replaceable } from './operations/machines/replacement.ts';
export {
  type HostKeyScan,
  recordScanned,
  refuseChangedKeys,
  type ScannedHost,
  scanCluster,
  type TrustRequest,
  unrecorded,
} from './operations/machines/trust.ts';
export {
  type Context,
  type Located,
  locate,
  type OpenOptions,
  openContext,
  readConfig,
} from './operations/open/context.ts';
export { type PodTestReport, type TestedNode, testPods } from './operations/pod-test/operation.ts';
export { type PrepareRequest, prepare, previewPrepare } from './operations/prepare.ts';
export {
  previewReboot,
  type RebootRequest,
  reboot,
  type WhichMachines,
} from './operations/reboot.ts';
export type { RecoveryPlan } from './operations/recover/plan.ts';
export { type RecoverRequest, type RecoveryReport, recoverVault } from './operations/recover/recover.ts';
export type { Handover } from './operations/release/handover.ts';
export { type ReleaseReport, type ReleaseRequest, release } from './operations/release/release.ts';
export {
  type RenderClusterOptions,
  type RenderedFile,
  type RenderReport,
  renderCluster,
} from './operations/render/render.ts';
export {
  type MonitoringReport,
  type RenderMonitoringOptions,
  renderMonitoring,
} from './operations/render/render-monitoring.ts';
export type {
  CertificateReport,
  CheckedHost,
  CheckReport,
  EtcdReport,
  Hold,
  MemberReport,
  QuorumReport,
  StatusReport,
} from './operations/report-types.ts';
export { planDocument } from './operations/reports/plan-document.ts';
export type { PlanReport } from './operations/reports/plan-report.ts';
export { type RunReport, reportOf, type StepReport } from './operations/reports/run-report.ts';
export { restore } from './operations/restore/restore.ts';
export type { RestoreTargetRequest, WhichRestore } from './operations/restore/restore-request.ts';
export { previewRotation, type RotatedName, type RotateRequest, rotate } from './operations/rotate.ts';
export type { Named, Questions } from './operations/run/consents.ts';
export {
  type MadePlan,
  makePlan,
  type Operator,
  type Ran,
  type RunRequest,
  refused,
  runPlan,
  type Subject,
} from './operations/run/run.ts';
export type { Tells } from './operations/run/run-and-report.ts';
export { readSavedPlan, writeSavedPlan } from './operations/run/saved-plan.ts';
export { type ResetTargetRequest, reset } from './operations/run-reset.ts';
export { listRuns, openRuns, type RunRecord, readRun } from './operations/runs.ts';
export { type SealedAgain, sealVaultAgain } from './operations/seal-again.ts';
export { type Demand, type ProductionReport, readProduction } from './operations/status/production.ts';
export { type RotationReport, readRotation } from './operations/status/rotation-status.ts';
export { readStatus } from './operations/status/status.ts';
export {
  type MaxGap,
  openTarget,
  type Planned,
  type Target,
  type TargetOptions,
  type TargetStatus,
} from './operations/target.ts';
export { type AdoptRequest, adopt } from './operations/unmanaged/adopt.ts';
export type { AdoptionProposal, AdoptionReport } from './operations/unmanaged/adoption-report.ts';
export { type FinishRequest, finishAdoption, undoAdoption } from './operations/unmanaged/end-adoption.ts';
export {
  type DroppedSetting,
  type InspectedCertificate,
  type InspectedFinding,
  type InspectedMachine,
  type Inspection,
  inspect,
  type Topic,
} from './operations/unmanaged/inspect.ts';
export type { Login, NewMachine } from './operations/unmanaged/reach.ts';
export { type ValidationReport, validateCluster } from './operations/validate.ts';
export type { Intent, LeavingMachine, Plan, PlannedStep, PlanResult } from './plan/types.ts';
export type { Change, Risk } from './steps/lib/types.ts';
