import { type Document, isMap, isSeq, parseDocument, type YAMLMap, type YAMLSeq } from 'yaml';
import { yaml11 } from '../model/yaml-words.ts';

/** Lets `edit` change the container `pod` of a static pod's manifest, and returns the new text. A manifest in which it has no command stays as it is. */
export function editManifest(
  manifest: string,
  pod: string,
  edit: (command: YAMLSeq, container: YAMLMap, document: Document) => void,
): string {
  const document = parseDocument(manifest, yaml11.change);
  const containers = document.getIn(['spec', 'containers']);
  const own = isSeq(containers) ? containers.items.filter(isMap).find((one) => one.get('name') === pod) : undefined;
  const command = own?.get('command');
  if (own === undefined || !isSeq(command)) return manifest;
  edit(command, own, document);
  return document.toString({ lineWidth: 0, indentSeq: false });
}
