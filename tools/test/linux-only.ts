/** The test files of the projects fast, fast-alone and slow that need Linux, as globs. A file that skips its own cases for Linux needs no entry. */
export const linuxOnly: readonly string[] = [
  // These run the scripts of machines and pods, which are written for dash, GNU's tools, util-linux and /proc.
  'src/etcd-cluster/render/restore-pod.test.ts',
  'src/host/{backup-job,remote-shell,shell-loop,transfer,write-host}.test.ts',
  'src/ports/commands/**/*.test.ts',
  'src/render/{backup-job,backup-run}.test.ts',
  'src/operations/backup/on-machines.test.ts',
  'src/render/jobs/{backup-s3,upkeep-certificates,upkeep-database}.test.ts',
  'test/scenarios/settings/audit.test.ts',
  // This one parses those scripts. The sh of macOS is bash 3.2, which cannot parse `case` within `$(...)`.
  'test/shell-files.test.ts',
  // These need flock, or GNU tar.
  'lab/bundle/{lock,tar}.test.ts',
  'tools/lib/software.test.ts',
  // These use /proc.
  'src/files/private-folder.test.ts',
  'src/kube/kubectl.test.ts',
  'src/vault/lock.test.ts',
  // This one expects Linux's name for the package of Node, and a temporary directory that is behind no link.
  'test/launcher.test.ts',
  // These need OpenSSL. The openssl of macOS is LibreSSL, with other options, messages and encodings of EC keys.
  'src/cli/{bundle,validate}.test.ts',
  'src/etcd/{accepts,connection}.test.ts',
  'src/model/{authority,x509}.test.ts',
  'src/operations/bundle/http.test.ts',
  'src/operations/open/{company-cas,software}.test.ts',
  'src/pki/{ca,issuer}.test.ts',
  'src/plan/refusals/vault/unusable-etcd-ca.test.ts',
  'src/vault/vault.test.ts',
  'test/contract/etcd-admin.test.ts',
];
