import { Command, CommanderError } from 'commander';
import { commandGroups, globalOptions } from './commands.ts';
import { addCommand, addOption, type Dispatch, type Example, exampleText } from './define.ts';

const rootExamples: readonly Example[] = [
  {
    says: 'Create a highly available Kubernetes cluster on four bare machines',
    line: 'keelson init --name lab --control-plane 10.0.0.11,10.0.0.12,10.0.0.13 \\\n    --worker 10.0.0.21\n  keelson hosts trust && keelson apply',
  },
  { says: 'Change or upgrade it, after you have edited cluster.yaml', line: 'keelson apply' },
  { says: 'Examine a kubeadm cluster, and change nothing', line: 'keelson inspect admin@10.0.0.11' },
];

export interface ProgramOutput {
  out: (text: string) => void;
  err: (text: string) => void;
  columns: number;
}

/** Builds the commander program with all commands. It throws usage errors instead of exiting the process. */
export function buildProgram(dispatch: Dispatch, output: ProgramOutput): Command {
  const program = new Command('keelson');
  program
    .description(
      'Makes and maintains highly available etcd and Kubernetes clusters on plain Linux machines, with the real kubeadm, over SSH.',
    )
    .option('--version', 'show the version')
    // `main` prints it. Commander's own `version()` needs the text in advance, so every command would look for the commit.
    .on('option:version', () => {
      throw new CommanderError(0, 'commander.version', 'the version was asked for');
    })
    .exitOverride()
    .configureOutput({
      writeOut: output.out,
      writeErr: output.err,
      getOutHelpWidth: () => output.columns,
      getErrHelpWidth: () => output.columns,
      // Commander must not print errors itself, because `main` prints all errors in one format.
      outputError: () => undefined,
      getOutHasColors: () => false,
      getErrHasColors: () => false,
    });
  for (const option of globalOptions) addOption(program, option);
  for (const { task, commands } of commandGroups) {
    program.commandsGroup(`${task}:`);
    for (const spec of commands) addCommand(program, spec, dispatch);
  }
  // Commander's own `help` command joins the last group only if it is made now.
  program.helpCommand(true);
  program.addHelpText(
    'after',
    () => `
${exampleText(rootExamples)}

Exit codes:
  0 ok   1 error   2 changes pending (plan --detailed-exitcode)   3 unhealthy (status, check)
  4 lock held   5 refused by a safety rule   130 interrupted`,
  );
  program.addHelpText('afterAll', ({ command }) =>
    command === program ? '' : '\nkeelson --help lists the options of all commands, such as -f, -o, -v and --yes.',
  );
  return program;
}
