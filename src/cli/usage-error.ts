import type { Command, CommanderError } from 'commander';
import { KeelsonError } from '../model/errors.ts';
import { nearest } from '../model/nearest.ts';
import { foreignCommands, foreignOptions } from './command-hints.ts';
import { placeAt } from './completion/complete.ts';

/** Converts commander's error into a usage error. The result includes a hint about what the user probably meant, and the command that shows the help. */
export function usageError(error: CommanderError, program: Command, argv: readonly string[]): KeelsonError {
  const [first = '', ...hints] = error.message.replace(/^error: /, '').split('\n');
  const { command } = placeAt(program, argv);
  const [operand = ''] = command.args;
  // If a command also works without a subcommand, commander reads a mistyped subcommand as an argument.
  if (error.code === 'commander.excessArguments' && command.commands.length > 0) {
    const names = command.commands.map((one) => one.name());
    const near = nearest(operand, names);
    const hint = near === undefined ? `There is ${names.join(' and ')}.` : `Did you mean ${near}?`;
    return told(`unknown command '${operand}'`, hint, command);
  }
  if (error.code === 'commander.unknownOption' && command.name() === 'kubectl')
    return told(first, 'Put -- before kubectl’s arguments.', command);
  const option = /'-+([^'=]*)/.exec(first)?.[1] ?? '';
  const known =
    error.code === 'commander.unknownCommand'
      ? foreignCommands.get(operand)
      : error.code === 'commander.unknownOption'
        ? foreignOptions.get(option)
        : undefined;
  return told(first, known ?? hints.map((hint) => hint.replace(/^\((.*)\)$/, '$1')).join(' '), command);
}

/** If a usage error has no advice, adds a reference to the help of its command. */
export function withHelp(error: KeelsonError, program: Command, argv: readonly string[]): KeelsonError {
  if (error.code !== 'usage' || error.details.action !== undefined) return error;
  const action = helpOf(placeAt(program, argv).command);
  return new KeelsonError(error.code, error.message, { ...error.details, action });
}

/**
 * Rewrites `help COMMAND` to `COMMAND --help`. If the command does not exist, removes the help flag, so that the user gets an error instead of the general
 * help.
 */
export function withoutFalseHelp(program: Command, argv: readonly string[]): readonly string[] {
  const words = argv[0] === 'help' && argv.length > 1 ? [...argv.slice(1), '--help'] : argv;
  const others = words.filter((word) => word !== '--help' && word !== '-h');
  if (others.length === words.length) return words;
  const { command, operands } = placeAt(program, others);
  const isUnknown = operands > 0 && command.commands.length > 0 && command.registeredArguments.length === 0;
  return isUnknown ? others : words;
}

function told(message: string, hint: string, command: Command): KeelsonError {
  return new KeelsonError('usage', message, { action: `${hint} ${helpOf(command)}`.trimStart() });
}

function helpOf(command: Command): string {
  return `See ${pathOf(command)} --help.`;
}

function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}
