// Names that must not be mixed up are distinct types; they are plain strings at run time.
export type Id<K extends string> = string & { readonly __id: K };

/** A machine's name in cluster.yaml: a DNS label. */
export type HostId = Id<'host'>;
/** First 16 hexadecimal digits of the SHA-256 of a step's kind, host and params. */
export type StepId = Id<'step'>;
/** `20261121t101500z-3f9a1c`: start time in UTC and a random suffix. Run ids sort by time, and are valid in a systemd unit's name. */
export type RunId = Id<'run'>;
/** `sha256:` and 64 hexadecimal digits. */
export type Digest = Id<'digest'>;

/**
 * The pseudo host in the field `on` of steps that change the user's own files (the vault). No machine can have this name, because machine names have no
 * spaces.
 */
export const OPERATOR = 'the operator' as HostId;

/**
 * The pseudo host in the field `on` of steps that change objects of a Kubernetes cluster. No machine can have this name, because machine names are in lower
 * case.
 */
export const KUBERNETES = 'Kubernetes' as HostId;

export function hostId(name: string): HostId {
  return name as HostId;
}
