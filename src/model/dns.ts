// A minimal implementation of DNS over TCP: it builds one query, and reads the header of the response. RFC 1035, section 4.

/** The number of bytes of a response that {@link answerProblem} needs: the length prefix and the header. */
export const ANSWER_HEAD = 14;

/** Returns a query for the A records of a name, or for the NS records of the root `.`, including the length prefix for TCP. */
export function dnsQuestion(name: string): Uint8Array {
  const labels = name.split('.').flatMap((label) => [label.length, ...new TextEncoder().encode(label)]);
  const asked = name === '.' ? [0, 0, 2] : [...labels, 0, 0, 1];
  const message = [0x4b, 0x4c, 0x01, 0x00, 0, 1, 0, 0, 0, 0, 0, 0, ...asked, 0, 1];
  return Uint8Array.from([message.length >> 8, message.length & 0xff, ...message]);
}

/** Returns the response code, such as `code 3`, if the response contains no address. Returns null if it contains an address. */
export function answerProblem(head: Uint8Array): string | null {
  const view = new DataView(head.buffer, head.byteOffset, ANSWER_HEAD);
  const code = view.getUint8(5) & 0x0f;
  return code === 0 && view.getUint16(8) > 0 ? null : `code ${code}`;
}
