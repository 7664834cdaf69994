/** The TCP port on which a machine listens for a moment, to get a file from another machine. 10270 is taken by keelson's metrics. */
export const PEER_PORT = 10271;
