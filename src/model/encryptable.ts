/** The resources that keelson can have encrypted. It has to know where etcd keeps each of them, because it looks there for the proof. */
export const encryptable = ['secrets', 'configmaps'] as const;
export type Encryptable = (typeof encryptable)[number];
