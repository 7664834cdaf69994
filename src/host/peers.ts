import { orAborted } from '../model/abort.ts';
import type { HostId } from '../model/ids.ts';
import { shellFile } from '../model/shell-file.ts';
import { type Artefact, type CommandResult, PEER_PORT } from '../ports/host.ts';

const scripts = {
  hold: shellFile(import.meta.url, './peer-hold.sh'),
  send: shellFile(import.meta.url, './peer-send.sh'),
} as const;

/** The number of machines that keep a file for others. Each of them needs the disk space for an image's archive until the run ends. */
const MOST_HOLDERS = 8;
/** The number of machines to which one machine sends a file at the same time. */
const MOST_SENDS = 4;
/** No machine tries any more after so many have received nothing, and none has received anything. */
const MOST_FAILURES = 4;

/** A machine that needs a file, and the two ways in which it can get the file. */
export interface Delivery {
  readonly host: HostId;
  readonly address: string;
  readonly artefact: Artefact;
  /** Runs a quick script on the machine. Other machines' deliveries call it later, each with its own signal. */
  readonly ask: (script: string, args: readonly string[], signal: AbortSignal) => Promise<CommandResult>;
  /** Listens for the file, and places it. Resolves with false if it has not arrived intact. */
  readonly receive: () => Promise<boolean>;
  /** Sends the file from this computer, and places it. */
  readonly upload: () => Promise<void>;
}

/** Delivers files to many machines. This computer sends each file once, and the machines pass it on. */
export type Peers = (delivery: Delivery, signal: AbortSignal) => Promise<void>;

interface Holder extends Pick<Delivery, 'host' | 'ask'> {
  /** The words by which the machine finds the file. */
  held: readonly string[];
  sends: number;
}

interface SharedFile {
  holders: Set<Holder>;
  uploads: number;
  /** Resolves when a transfer of the file ends. */
  ended: PromiseWithResolvers<void>;
}

/** Returns the time limit for a transfer between two machines. It allows for 1 MB per second, as artefact-receive.sh does. */
export function peerSeconds({ sizeBytes }: Artefact): number {
  return 40 + Math.ceil(sizeBytes / 1e6);
}

export function createPeers(): Peers {
  const files = new Map<string, SharedFile>();
  const unreached = new Set<HostId>();
  let hasWorked = false;

  const isReachable = (host: HostId): boolean => !unreached.has(host) && (hasWorked || unreached.size < MOST_FAILURES);

  /** Returns whether the file has arrived from the holder. */
  async function pass(file: SharedFile, holder: Holder, to: Delivery, signal: AbortSignal): Promise<boolean> {
    const args = [...holder.held, to.address, String(PEER_PORT), String(peerSeconds(to.artefact))];
    const begun = await holder.ask(scripts.send, args, signal).catch(() => null);
    signal.throwIfAborted();
    if (begun?.exitCode !== 0) {
      file.holders.delete(holder);
      return false;
    }
    if (await to.receive()) {
      hasWorked = true;
      return true;
    }
    unreached.add(to.host);
    to.artefact.note?.(`did not arrive from ${holder.host} on TCP port ${PEER_PORT}, so this computer sends the files`);
    return false;
  }

  return async (delivery, signal) => {
    const { host, artefact } = delivery;
    const file = files.get(artefact.sha256) ?? { holders: new Set(), uploads: 0, ended: Promise.withResolvers() };
    files.set(artefact.sha256, file);
    for (let isPlaced = false; !isPlaced; ) {
      const others = isReachable(host) ? [...file.holders] : [];
      const [holder] = others.filter(({ sends }) => sends < MOST_SENDS).toSorted((a, b) => a.sends - b.sends);
      if (holder === undefined && isReachable(host) && others.length + file.uploads > 0) {
        await orAborted(file.ended.promise, signal);
        continue;
      }
      count(file, holder, 1);
      try {
        isPlaced =
          holder === undefined ? await delivery.upload().then(() => true) : await pass(file, holder, delivery, signal);
        if (isPlaced) await hold(file, delivery, signal);
      } finally {
        count(file, holder, -1);
        file.ended.resolve();
        file.ended = Promise.withResolvers();
      }
    }
  };
}

/** Counts a transfer from a holder, or from this computer if there is no holder. */
function count(file: SharedFile, holder: Holder | undefined, change: 1 | -1): void {
  if (holder === undefined) file.uploads += change;
  else holder.sends += change;
}

/** Makes the machine a holder of the file that it has just received, if more holders are needed. */
async function hold(file: SharedFile, { host, ask, artefact }: Delivery, signal: AbortSignal): Promise<void> {
  if (file.holders.size >= MOST_HOLDERS) return;
  const { exitCode, stdout } = await ask(scripts.hold, [artefact.path], signal);
  if (exitCode === 0) file.holders.add({ host, ask, held: stdout.trim().split(' '), sends: 0 });
}
