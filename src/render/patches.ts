/**
 * Embeds kubeadm patches in a kubeadm configuration, as comment lines of the form `#patch NAME BASE64`. A dry run of kubeadm takes the patches from these
 * lines, because the machine's patch folder may not contain them yet. As a result, a changed patch also changes the configuration's text.
 */
export function withPatches(config: string, patches: readonly { name: string; content: string }[]): string {
  return config + patches.map(({ name, content }) => `#patch ${name} ${base64(content)}\n`).join('');
}

function base64(text: string): string {
  return btoa(Array.from(new TextEncoder().encode(text), (byte) => String.fromCharCode(byte)).join(''));
}
