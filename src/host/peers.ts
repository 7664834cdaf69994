import { orAborted } from '../model/abort.ts';
import type { HostId } from '../model/ids.ts';
import { PEER_PORT } from '../model/peer-port.ts';
import { shellFile } from '../model/shell-file.ts';
import type { Artefact, CommandResult } from '../ports/host.ts';
import { type GivesWay, stopped } from './uplink.ts';

const scripts = {
  hold: shellFile(import.meta.url, './peer-hold.sh'),
  send: shellFile(import.meta.url, './peer-send.sh'),
  release: shellFile(import.meta.url, './peer-release.sh'),
} as const;

/**
 * The maximum number of machines that keep a copy of a file, to send it on to other machines. Each copy, such as an image archive, takes disk space until the
 * run ends.
 */
const MOST_HOLDERS = 8;
/** The number of machines to which one machine sends a file at the same time. */
const MOST_SENDS = 4;
/** When this many transfers from other machines to one machine have failed, that machine gets its files from this computer instead. */
const MOST_MISSES = 2;
/** If this many transfers between machines fail before any succeeds, machines get their files from this computer instead. */
const MOST_FAILURES = 2 * MOST_SENDS;
/** A firewall may cover only the first machines. So another transfer between machines is tried whenever this computer has served so many more of them. */
const RETRY_AFTER = 8;
const NOTE_AFTER_MS = 5_000;

/** A machine that needs a file, and the two ways in which it can get the file. */
export interface Delivery {
  readonly host: HostId;
  readonly address: string;
  readonly artefact: Artefact;
  /** The bytes that an interrupted transfer has left on the machine. */
  readonly present: number;
  /**
   * Runs a quick script on the machine. Later deliveries to other machines also call this function, to make this machine send them the file. Each delivery has
   * its own abort signal, so the signal is a parameter.
   */
  readonly ask: (script: string, args: readonly string[], signal: AbortSignal) => Promise<CommandResult>;
  /**
   * Makes the machine receive the file from another machine, and puts the file in place. Calls `startSender` when the machine is ready for the bytes from
   * `offset` on. Resolves with false if the sender has not started, or the file has not arrived intact.
   */
  readonly receive: (startSender: (offset: number) => Promise<boolean>) => Promise<boolean>;
  /** Sends the file from this computer, and places it. Resolves with false if the upload has given way. */
  readonly upload: (givesWay: GivesWay) => Promise<boolean>;
}

/** Delivers files to many machines. This computer sends each file once, and the machines pass it on. */
export type Peers = (delivery: Delivery, signal: AbortSignal) => Promise<void>;

interface Holder extends Pick<Delivery, 'host' | 'ask'> {
  /** Two arguments for peer-send.sh: the PID of the process that keeps the file open on this machine, and the file's `device:inode:size`. null if that has failed. */
  held: Promise<readonly string[] | null>;
  sends: number;
}

interface SharedFile {
  holders: Set<Holder>;
  /** The machines to which this computer is sending the file. */
  uploads: Set<HostId>;
  /** The bytes that each machine has, if it has a part of the file. This computer serves the machine with the largest part, which need not be the first to ask. */
  parts: Map<HostId, number>;
  /** Resolves when a transfer of the file ends. */
  ended: PromiseWithResolvers<void>;
}

/** Returns the time limit for a transfer between two machines. It allows for 1 MB per second, as artefact-receive.sh does. */
export function peerSeconds({ sizeBytes }: Artefact): number {
  return 40 + Math.ceil(sizeBytes / 1e6);
}

/** Remembers the transfers that have failed. A firewall at either end may be the cause, so a failure counts against both machines. */
function createRecord() {
  const proven = new Set<HostId>();
  const failures: { from: HostId; to: HostId }[] = [];
  const served = new Set<HostId>();
  return {
    addUpload: (to: HostId) => served.add(to),
    add: (from: HostId, to: HostId, hasArrived: boolean) =>
      hasArrived ? proven.add(from) : failures.push({ from, to }),
    canSend: (host: HostId): boolean => proven.has(host) || !failures.some(({ from }) => from === host),
    canReceive: (host: HostId): boolean =>
      (proven.size > 0 || failures.length < MOST_FAILURES + Math.floor(served.size / RETRY_AFTER)) &&
      failures.filter(({ to }) => to === host).length < MOST_MISSES,
  };
}

export function createPeers(): Peers {
  const files = new Map<string, SharedFile>();
  const record = createRecord();

  /** Tells the machine `holder` to send its copy of the file to the machine `to`. Returns whether the file arrived. */
  async function pass(file: SharedFile, holder: Holder, to: Delivery, signal: AbortSignal): Promise<boolean> {
    let isHeld = true;
    const hasArrived = await to.receive(async (offset) => {
      const args = [to.address, PEER_PORT, peerSeconds(to.artefact), offset].map(String);
      isHeld = await askHolder(holder, scripts.send, args, signal);
      signal.throwIfAborted();
      return isHeld;
    });
    if (!isHeld) {
      file.holders.delete(holder);
      return false;
    }
    record.add(holder.host, to.host, hasArrived);
    const next = record.canReceive(to.host) ? '' : ', so this computer sends the files';
    if (!hasArrived)
      to.artefact.note?.(`did not arrive from ${holder.host} on TCP port ${PEER_PORT}${next}`, 'important');
    return hasArrived;
  }

  async function deliver(file: SharedFile, delivery: Delivery, signal: AbortSignal): Promise<void> {
    const { host, artefact } = delivery;
    const isSource = (other: HostId): boolean => record.canReceive(host) && record.canSend(other);
    const ahead = (): HostId | undefined =>
      [...file.parts].find(([other, bytes]) => bytes > (file.parts.get(host) ?? 0) && isSource(other))?.[0];
    async function upload(): Promise<boolean> {
      const isWhole = await delivery.upload((arrived) => {
        file.parts.set(host, arrived);
        return ahead() !== undefined;
      });
      if (isWhole) record.addUpload(host);
      return isWhole;
    }
    for (let isPlaced = false; !isPlaced;) {
      if (artefact.idle?.aborted) throw stopped(artefact);
      for (const one of file.holders) if (one.sends === 0 && !record.canSend(one.host)) release(file, one, signal);
      const holders = [...file.holders].filter((one) => isSource(one.host)).toSorted((a, b) => a.sends - b.sends);
      const holder = holders.find(({ sends }) => sends < MOST_SENDS);
      const awaited = holders[0]?.host ?? [...file.uploads].find(isSource) ?? ahead();
      if (holder === undefined && awaited !== undefined) {
        const timer = setTimeout(() => artefact.note?.(`waiting for it from ${awaited}`), NOTE_AFTER_MS);
        await orAborted(file.ended.promise, signal).finally(() => clearTimeout(timer));
        continue;
      }
      if (holder === undefined) file.uploads.add(host);
      else holder.sends += 1;
      try {
        isPlaced = await (holder === undefined ? upload() : pass(file, holder, delivery, signal));
        if (isPlaced && record.canSend(host)) await hold(file, delivery, signal);
      } finally {
        if (holder === undefined) file.uploads.delete(host);
        else holder.sends -= 1;
        wake(file);
      }
    }
  }

  return async (delivery, signal) => {
    const { host, artefact, present } = delivery;
    const file = files.get(artefact.sha256) ?? {
      holders: new Set(),
      uploads: new Set(),
      parts: new Map(),
      ended: Promise.withResolvers(),
    };
    files.set(artefact.sha256, file);
    if (present > 0) file.parts.set(host, present);
    try {
      await deliver(file, delivery, signal);
    } finally {
      if (file.parts.delete(host)) wake(file);
    }
  };
}

/** Lets the machines that wait for the file look again. */
function wake(file: SharedFile): void {
  file.ended.resolve();
  file.ended = Promise.withResolvers();
}

/** Lets the machine pass on the file that it has just received to other machines, unless `MOST_HOLDERS` machines already do so. */
async function hold(file: SharedFile, { host, ask, artefact }: Delivery, signal: AbortSignal): Promise<void> {
  if (file.holders.size >= MOST_HOLDERS) return;
  const held = ask(scripts.hold, [artefact.path], signal).then(
    ({ exitCode, stdout }) => (exitCode === 0 ? stdout.trim().split(' ') : null),
    () => null,
  );
  // The machine counts as a holder before it has answered, because many machines get the file at the same time.
  file.holders.add({ host, ask, held, sends: 0 });
  await held;
}

/** Makes a holder give up its copy, so that another machine can take its place. Nobody waits for the answer, because the machine may be down. */
function release(file: SharedFile, holder: Holder, signal: AbortSignal): void {
  file.holders.delete(holder);
  void askHolder(holder, scripts.release, [], signal);
}

/** Runs a script on a holder's copy of the file. Returns whether it has succeeded. */
async function askHolder(holder: Holder, script: string, args: string[], signal: AbortSignal): Promise<boolean> {
  const held = await holder.held;
  const result = held && (await holder.ask(script, [...held, ...args], signal).catch(() => null));
  return result?.exitCode === 0;
}
