// A file of etcd's write-ahead log is a series of frames: a length of eight bytes, a protobuf record, and padding to eight bytes. The second record holds the
// ids of the member and of its cluster. https://github.com/etcd-io/etcd/blob/v3.6.8/server/storage/wal/wal.go

const METADATA = 1n;

/**
 * Reads etcd's cluster id from the first bytes of a write-ahead log file. Returns it in hexadecimal, or null if the bytes contain no id. Unlike a request to
 * etcd, this works even when etcd refuses all clients.
 */
export function clusterIdInLog(start: Uint8Array): string | null {
  const second = 8 + Math.ceil((start[0] ?? 0) / 8) * 8;
  const record = fieldsOf(start.subarray(second + 8, second + 8 + (start[second] ?? 0)));
  const data = record.get(3);
  const id = record.get(1) === METADATA && data instanceof Uint8Array ? fieldsOf(data).get(2) : undefined;
  return typeof id === 'bigint' ? id.toString(16) : null;
}

/** Parses a protobuf message that has only numbers and bytes. */
function fieldsOf(bytes: Uint8Array): ReadonlyMap<number, bigint | Uint8Array> {
  const fields = new Map<number, bigint | Uint8Array>();
  let at = 0;
  const number = (): bigint => {
    let value = 0n;
    for (let shift = 0n; ; shift += 7n) {
      const byte = bytes[at++] ?? 0;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  };
  while (at < bytes.length) {
    const [tag, value] = [Number(number()), number()];
    const length = (tag & 7) === 2 ? Number(value) : 0;
    fields.set(tag >> 3, (tag & 7) === 2 ? bytes.subarray(at, at + length) : value);
    at += length;
  }
  return fields;
}
