/** Validates a bot's commands and converts them to and from their stored form. */
import { fieldError } from '../../../../core/errors.ts';
import { BOT_COMMANDS_MAX, BOT_COMMAND_PATTERN } from '../../../../core/rules/field-limits.ts';
import type { BotCommand } from '../contract.ts';
import { checkName } from '../text-rules.ts';

/** Returns the commands in their stored form, or '' if there are none. */
export function serializeCommands(commands: readonly BotCommand[]): string {
  if (commands.length > BOT_COMMANDS_MAX)
    throw fieldError('commands', `a bot can have at most ${BOT_COMMANDS_MAX} commands`);
  const kept = commands.map(validateCommand);
  if (new Set(kept.map(({ name }) => name)).size < kept.length)
    throw fieldError('commands', 'command names must be unique');
  return kept.length === 0 ? '' : JSON.stringify(kept);
}

export function parseCommands(text: string): readonly BotCommand[] {
  // Only `serializeCommands` writes this value.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return text === '' ? [] : (JSON.parse(text) as BotCommand[]);
}

function validateCommand({ name, description, hidden }: BotCommand, i: number): BotCommand {
  const field = `commands[${i}]`;
  if (!BOT_COMMAND_PATTERN.test(name))
    throw fieldError(
      `${field}.name`,
      `${field}.name must have 1 to 32 characters from a-z 0-9 _ -`,
    );
  return { name, description: checkName(description, `${field}.description`), hidden };
}
