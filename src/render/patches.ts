import { REDACTED } from '../model/redact.ts';

/**
 * Embeds kubeadm patches in a kubeadm configuration, as comment lines of the form `#patch NAME BASE64`. A dry run of kubeadm takes the patches from these
 * lines, because the machine's patch folder may not contain them yet. As a result, a changed patch also changes the configuration's text.
 */
export function withPatches(config: string, patches: readonly { name: string; content: string }[]): string {
  return config + patches.map(({ name, content }) => `#patch ${name} ${base64(content)}\n`).join('');
}

/** Returns the contents of the patches that {@link withPatches} has embedded. */
export function embeddedPatches(config: string): readonly string[] {
  return [...config.matchAll(/^#patch .* (\S+)$/gm)].map(([, text = '']) => Buffer.from(text, 'base64').toString());
}

/** Masks the embedded patches for a diff. They are in base64, so the secrets in them cannot be masked one by one. */
export function withHiddenPatches(text: string): string {
  return text.replace(/^(#patch .* )\S+$/gm, `$1${REDACTED}`);
}

function base64(text: string): string {
  return btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''));
}
