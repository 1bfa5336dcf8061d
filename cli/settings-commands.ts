/** `parley settings …`: shows the current settings and changes them without a restart. */
import { Command } from 'commander';
import { formatLargerUnit } from '../platform/config/config-text.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import { formatUtcTime, printMessage, printTable } from './output.ts';

type Setting = Awaited<ReturnType<AdminCalls['listSettings']>>['settings'][number];

export function settingsCommand(): Command {
  const settings = new Command('settings').description(
    'view settings and change them without a restart',
  );
  settings.addCommand(listSettingsCommand());
  settings.addCommand(setCommand());
  settings.addCommand(unsetCommand());
  return settings;
}

function listSettingsCommand(): Command {
  const command = new Command('list')
    .description('list live settings and the source of each value')
    .argument('[text]', 'filter by part of the name')
    .option('--all', 'include settings that require a restart');
  return withJson(command).action(
    async (text: string | undefined, options: JsonOption & { all?: boolean }) => {
      const { settings } = await callServer(command, (admin) => admin.listSettings({}));
      const wanted = (text ?? '').toUpperCase().replaceAll(/[^A-Z0-9]+/g, '_');
      const shown = settings.filter(
        ({ name, live }) => (live || options.all === true) && name.includes(wanted),
      );
      printResult(options, shown, () => {
        if (shown.length === 0)
          return printMessage(
            'No matching settings. Use --all to include settings that require a restart.',
          );
        printTable(['SETTING', 'SOURCE', 'VALUE'], shown.map(toRow));
      });
    },
  );
}

function setCommand(): Command {
  const command = new Command('set')
    .description('change settings atomically; all nodes apply them within seconds')
    .argument('<NAME=value...>', 'settings to change, such as PARLEY_SIGNUP=invite');
  return withJson(command).action(async (given: string[], options: JsonOption) => {
    const [name = '', value = ''] = given;
    // Also accept the name and value as two separate arguments, since users often type them that way if they have not
    // read the help.
    const isApart = given.length === 2 && !name.includes('=') && !value.includes('=');
    const wanted = isApart ? [`${name}=${value}`] : given;
    const answer = await callServer(command, (admin) => admin.setSettings({ set: wanted }));
    printResult(options, answer.settings, () => printChanges(answer.settings));
  });
}

function unsetCommand(): Command {
  const command = new Command('unset')
    .description('revert settings to the values that the nodes were started with')
    .argument('<NAME...>', 'settings to revert, such as PARLEY_SIGNUP');
  return withJson(command).action(async (names: string[], options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.setSettings({ unset: names }));
    printResult(options, answer.settings, () => printChanges(answer.settings));
  });
}

function printChanges(settings: readonly Setting[]): void {
  printTable(['SETTING', 'SOURCE', 'VALUE'], settings.map(toRow));
  printMessage('All nodes will apply the change within seconds.');
}

const ORIGINS: Readonly<Record<string, string>> = {
  flag: 'command line',
  environment: 'environment',
  file: 'settings file',
  default: 'default',
};

function toRow({ name, type, unit, value, origin, setTimeMs }: Setting): readonly string[] {
  const from =
    origin === 'settings' ? `set ${formatUtcTime(setTimeMs)}` : (ORIGINS[origin] ?? origin);
  if (type === 'secret') return [name, from, origin === 'default' ? '' : '(secret)'];
  return [name, from, type === 'integer' ? value + formatQuantity(Number(value), unit) : value];
}

function formatQuantity(value: number, unit: string): string {
  return ` ${unit}`.trimEnd() + formatLargerUnit(value, unit);
}
