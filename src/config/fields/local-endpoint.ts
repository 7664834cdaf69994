/**
 * The control plane endpoint with `loadBalancer: { kind: local }`. It is the same on every node, so kubeadm's files need no rewriting. The port differs from the
 * API server's, because control planes run the load balancer too.
 */
export const LOCAL_ENDPOINT = { host: '127.0.0.1', port: 7445 } as const;

/** The same as `host:port`. */
export const LOCAL_PLACE = `${LOCAL_ENDPOINT.host}:${LOCAL_ENDPOINT.port}`;
