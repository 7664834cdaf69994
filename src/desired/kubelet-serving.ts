/** The kubelet's serving certificate and its key. The kubelet makes both if they are missing. */
export const KUBELET_SERVING = {
  certPath: '/var/lib/kubelet/pki/kubelet.crt',
  keyPath: '/var/lib/kubelet/pki/kubelet.key',
} as const;

export interface ServingConfig {
  spec: {
    pki: { signKubelets?: boolean | undefined };
    kubelet?: Readonly<Record<string, unknown>>;
    hardening?: unknown;
    monitoring?: unknown;
    addons?: readonly unknown[] | undefined;
  };
}

/** Whether `spec.kubelet` configures how the kubelets get their serving certificates. */
export function kubeletsHaveOwn({ spec: { kubelet = {} } }: ServingConfig): boolean {
  return kubelet.serverTLSBootstrap === true || kubelet.tlsCertFile !== undefined;
}

/** Whether keelson signs the kubelets' serving certificates. By default it does when cluster.yaml enables hardening, monitoring or metrics-server. */
export function signsKubelets(config: ServingConfig): boolean {
  const { pki, hardening, monitoring, addons = [] } = config.spec;
  const isVerified = hardening !== undefined || monitoring !== undefined || addons.includes('metrics-server');
  return !kubeletsHaveOwn(config) && (pki.signKubelets ?? isVerified);
}
