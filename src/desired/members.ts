import { urlHost } from '../model/ip.ts';

export function memberUrls(
  address: string,
  ports: { client: number; peer: number },
): { clientUrl: string; peerUrl: string } {
  return {
    clientUrl: `https://${urlHost(address)}:${ports.client}`,
    peerUrl: `https://${urlHost(address)}:${ports.peer}`,
  };
}
