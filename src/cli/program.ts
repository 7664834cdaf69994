import { Command, CommanderError } from 'commander';
import { commands, globalOptions } from './commands.ts';
import { addCommand, addOption, type Dispatch, type Example, exampleText } from './define.ts';

const rootExamples: readonly Example[] = [
  {
    says: 'From three bare machines to a healthy etcd',
    line: 'keelson init && keelson hosts trust && keelson check && keelson apply',
  },
  { says: 'Is the cluster healthy', line: 'keelson status' },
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
    .configureHelp({ showGlobalOptions: true })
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
  for (const spec of commands) addCommand(program, spec, dispatch);
  program.addHelpText(
    'after',
    () => `
${exampleText(rootExamples)}

Exit codes:
  0 ok   1 error   2 changes pending (plan --detailed-exitcode)   3 unhealthy (status, check)
  4 lock held   5 refused by a safety rule   130 interrupted`,
  );
  return program;
}
