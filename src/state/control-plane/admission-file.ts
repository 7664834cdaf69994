import type { ClusterConfig } from '../../config/schema.ts';

/** The API server's flag for an AdmissionConfiguration, which may set a default Pod Security level. */
export const ADMISSION = 'admission-control-config-file';

export function hasAdmissionFile({ spec }: ClusterConfig): boolean {
  return spec.controlPlane?.apiServer.extraArgs.some(({ name, omit }) => name === ADMISSION && omit !== true) === true;
}
