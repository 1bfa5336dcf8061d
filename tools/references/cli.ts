/** Generates docs/reference/cli.md from the definitions that also produce `parley --help`. */
import type { Argument, Command, Option } from 'commander';
import { code, linkToHeading, renderPage, renderTable, toSentence } from './markdown.ts';

const INTRODUCTION = `# CLI reference

This page lists every \`parley\` command with its arguments and options. Arguments in \`<angle brackets>\` are required,
and those in \`[square brackets]\` are optional. To learn how to run the commands, see
[Command line](../operate/command-line.md). \`parley start\` and \`parley cluster\` accept every
[setting](configuration.md) except secrets as a flag.

The exit code is 0 on success, 1 if the command failed, 2 for a usage error, and 3 if \`parley status\` finds no running
server or a [restore is partial](recovery.md#damaged-backups). \`parley start\` uses the server's own [exit codes](../operate/running.md#exit-codes).`;

export function cliDocument(program: Command): string {
  const index = program.commands.map((command) => [
    linkToHeading(fullName(command), code(command.name())),
    toSentence(command.description()),
  ]);
  return renderPage('the CLI definitions', [
    INTRODUCTION,
    renderTable(['Command', 'Description'], index),
    '## Global options',
    renderTable(
      ['Option', 'Description'],
      program.createHelp().visibleOptions(program).map(renderOption),
    ),
    ...program.commands.flatMap((command) => renderCommand(command, '##')),
  ]);
}

function renderCommand(command: Command, level: string): string[] {
  const args = command.registeredArguments;
  const options = command.options.filter(({ hidden }) => !hidden);
  const usage = [
    fullName(command),
    ...(command.commands.length > 0 ? ['<command>'] : []),
    ...args.map(argumentUsage),
    ...options.filter(({ mandatory }) => mandatory).map(({ flags }) => flags),
    ...(options.some(({ mandatory }) => !mandatory) ? ['[options]'] : []),
  ];
  const rows = [
    ...args.map((argument) => [code(argumentUsage(argument)), describe(argument)]),
    ...options.map(renderOption),
  ];
  const aliases = command.aliases().map((alias) => ` Alias: ${code(alias)}.`);
  return [
    `${level} ${fullName(command)}`,
    `${toSentence(command.description())}${aliases.join('')}`,
    `Usage: ${code(usage.join(' '))}`,
    renderTable([args.length > 0 ? 'Argument or option' : 'Option', 'Description'], rows),
    ...command.commands.flatMap((child) => renderCommand(child, `${level}#`)),
  ];
}

function renderOption(option: Option): string[] {
  return [code(option.flags), `${option.mandatory ? 'Required. ' : ''}${describe(option)}`];
}

function describe(input: Argument | Option): string {
  if (input.description === '')
    throw new Error(`${input.name()} has no help text; add one in cli/`);
  const value: unknown = input.defaultValueDescription ?? input.defaultValue;
  const hasDefault = typeof value === 'number' || (typeof value === 'string' && value !== '');
  return [
    toSentence(input.description),
    ...(input.argChoices ? [`One of: ${input.argChoices.map(code).join(', ')}.`] : []),
    ...(hasDefault ? [`Default: ${code(String(value))}.`] : []),
  ].join(' ');
}

function argumentUsage(argument: Argument): string {
  const name = `${argument.name()}${argument.variadic ? '...' : ''}`;
  return argument.required ? `<${name}>` : `[${name}]`;
}

function fullName(command: Command): string {
  return command.parent ? `${fullName(command.parent)} ${command.name()}` : command.name();
}
