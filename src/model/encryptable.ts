/** The resources for which keelson supports encryption at rest. keelson must know where etcd stores each one, because it verifies the encryption there. */
export const encryptable = ['secrets', 'configmaps'] as const;
export type Encryptable = (typeof encryptable)[number];
