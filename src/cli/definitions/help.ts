import type { CommandSpec } from '../define.ts';

export const explainCommand: CommandSpec = {
  name: 'explain',
  summary: 'Tell what an error, a finding or a field of cluster.yaml means',
  details:
    'Give the code of an error or a finding, or the path of a field of cluster.yaml or etcd.yaml. Without an argument, or with the beginning of a code, it lists codes. Works offline.',
  arguments: [
    {
      name: '[CODE]',
      description: 'for example safety.quorum; status. lists all of status; spec.etcd is a field',
      values: 'codes',
    },
  ],
  examples: [
    { says: 'A field of cluster.yaml, and those below it', line: 'keelson explain spec.etcd.maintenance' },
    { says: 'One code', line: 'keelson explain safety.data-gone' },
    { says: 'All that status can find', line: 'keelson explain status.' },
  ],
  load: async () => (await import('../commands/explain.ts')).explain,
};

export const completionCommand: CommandSpec = {
  name: 'completion',
  summary: 'Print a completion script for a shell',
  arguments: [{ name: '<SHELL>', description: 'bash, zsh or fish', choices: ['bash', 'zsh', 'fish'] }],
  examples: [
    { says: 'bash, in this shell', line: 'source <(keelson completion bash)' },
    { says: 'zsh, permanently', line: 'keelson completion zsh > "${fpath[1]}/_keelson"' },
    { says: 'fish, permanently', line: 'keelson completion fish > ~/.config/fish/completions/keelson.fish' },
  ],
  load: async () => (await import('../commands/completion.ts')).completion,
};

export const versionCommand: CommandSpec = {
  name: 'version',
  summary: 'Show the version and the commit',
  examples: [{ says: 'For a script', line: 'keelson version -o json | jq -r .version' }],
  load: async () => (await import('../commands/version.ts')).version,
};
