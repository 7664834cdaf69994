export const API_VERSION = 'keelson.dev/v1alpha1';

export const documentKinds = [
  'Adoption',
  'AdoptionUndone',
  'Audit',
  'Backup',
  'BackupAccess',
  'BackupDrill',
  'BackupExport',
  'BackupFiles',
  'BackupList',
  'BundleReport',
  'Certificates',
  'CheckReport',
  'Error',
  'EtcdClient',
  'EtcdClusterStatus',
  'Explanation',
  'ExplanationList',
  'FieldExplanation',
  'HostKeys',
  'Identity',
  'Init',
  'Inspection',
  'Kubeconfig',
  'LockState',
  'Login',
  'Plan',
  'PodTest',
  'Production',
  'Rendered',
  'RenderedMonitoring',
  'RenderedManifests',
  'Rotation',
  'Run',
  'RunList',
  'Status',
  'Unlocked',
  'Validated',
  'VaultChoice',
  'VaultRecovery',
  'VaultSealed',
  'Version',
] as const;
export type DocumentKind = (typeof documentKinds)[number];

export type Document = Readonly<Record<string, unknown>>;

/** Returns the document that `-o json` prints. While the version is v1alpha1, fields may be added, but never renamed or removed. */
export function document(kind: DocumentKind, body: object): Document {
  return { apiVersion: API_VERSION, kind, ...body };
}

export async function serialise(value: Document, format: 'json' | 'yaml'): Promise<string> {
  const json = `${jsonText(value, 2)}\n`;
  if (format === 'json') return json;
  const { yamlOf } = await import('./yaml.ts');
  // YAML is created from the JSON text, so that both formats have exactly the same content, even for classes with a toJSON.
  return yamlOf(JSON.parse(json)).replace(CONTROLS, '�');
}

/** Control characters that JSON does not escape. Some terminals interpret them. */
const CONTROLS = /[\u007f-\u009f]/g;

export function jsonText(value: unknown, indent?: number): string {
  const escaped = (one: string): string => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return JSON.stringify(value, null, indent).replace(CONTROLS, escaped);
}
