import type { HostId } from '../../model/ids.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { LockHolder, LockState } from '../../ports/host.ts';
import type { SimTransient } from './machine.ts';
import type { SimMember } from './raft.ts';

// These types define the format of a recorded cluster: its machines, its etcd data and its Kubernetes objects. They do not depend on the simulation's
// internals, so that every later simulation can load an older recording. Any field that is added later must be optional.

/** The recording of a cluster, made while no operation was in progress. */
export interface RecordedCluster {
  at: string;
  machines: Readonly<Record<string, RecordedMachine>>;
  etcd: readonly RecordedEtcd[];
  kubernetes: readonly RecordedKubernetes[];
}

/** A recorded text: a string, a list of lines, or a reference to an identical text that was recorded earlier. A reference has the form `MACHINE:PATH`. */
export type RecordedText = string | readonly string[] | { sameAs: string };

export interface RecordedMachine {
  address: string;
  machineId: string;
  boots: number;
  /** The files and directories, by path. */
  files: Readonly<Record<string, RecordedFile>>;
  /** The systemd units, by name. */
  units: Readonly<Record<string, RecordedUnit>>;
  images: readonly string[];
  heldPackages: readonly string[];
  sysctls: Readonly<Record<string, string>>;
  /** The kernel's optional modules, by name. */
  modules?: Readonly<Record<string, 'available' | 'loaded'>>;
  /** keelson's record of the large files that it has installed, by path. */
  largeFiles: Readonly<Record<string, string>>;
  lock: { fence: number; holder: LockHolder | null; last: LockState['last'] };
  /** keelson's transient units that have finished, but whose result was never collected. */
  transientUnits: readonly SimTransient[];
  /** The arguments of an etcd that runs in a standalone container during the bootstrap. */
  foundingEtcd?: readonly string[];
}

export interface RecordedFile {
  type?: 'directory' | 'symlink';
  mode: string;
  owner: string;
  mtime: number;
  inode: number;
  content?: RecordedText;
  /** The hash of a large file. The content of such a file is not recorded. */
  sha256?: string;
  size?: number;
  program?: { name: string; version: string };
  image?: string;
}

export interface RecordedUnit {
  enabled: boolean;
  state: 'active' | 'inactive' | 'activating';
  pid: number;
  startedAt: number;
  argv: readonly string[];
  /** Configuration files as the process read them when it started. */
  readAtStart?: Readonly<Record<string, RecordedText>>;
  /** The unit's files as systemd last loaded them. Recorded only if the files on disk have changed since. */
  loaded?: RecordedText;
}

/** The data of one cluster, which all its members share. */
export interface RecordedEtcd {
  clusterId: string;
  term: number;
  members: readonly SimMember[];
  /** The ids of the members that have started and published their names. */
  started: readonly string[];
  /** For each machine, the id of the member whose data it stores. */
  memberOn: Readonly<Record<HostId, string>>;
  keys: Readonly<Record<string, string>>;
}

export interface RecordedKubernetes {
  etcdClusterId: string;
  objects: readonly RecordedObject[];
}

export interface RecordedObject {
  object: KubeObject;
  /** The fields that each field manager has set. Each field is a path whose parts are separated by spaces. */
  setBy: Readonly<Record<string, readonly string[]>>;
  /** The prefix of the object's value in etcd. Absent when the object is not encrypted. */
  envelope?: string;
}
