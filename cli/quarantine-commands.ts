/** `parley quarantine …`: lists and releases the conversations and accounts whose commands failed. */
import { Command } from 'commander';
import { ParleyError } from '../core/errors.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import { formatMinute, printMessage, printTable } from './output.ts';

interface ReleaseOptions extends JsonOption {
  readonly discard?: boolean;
  readonly force?: boolean;
}

export function quarantineCommand(): Command {
  return new Command('quarantine')
    .description('list and release quarantined conversations')
    .addCommand(listCommand())
    .addCommand(releaseCommand());
}

function listCommand(): Command {
  const command = new Command('list').description('list quarantined conversations and accounts');
  return withJson(command).action(async (options: JsonOption) => {
    const response = await callServer(command, (admin) => admin.listQuarantines({}));
    const { quarantines, unavailableShards } = response;
    printResult(options, response, () => {
      const rows = quarantines.map((one) => [
        one.id,
        formatMinute(one.timeMs),
        one.command,
        one.userId || 'server',
        `${one.shard}/${one.index}`,
        String(one.keptCommands),
      ]);
      if (rows.length > 0) {
        printTable(['ID', 'SENT (UTC)', 'COMMAND', 'USER', 'SHARD/ENTRY', 'KEPT'], rows);
        printMessage('To retry the kept commands, run: parley quarantine release <id>');
      } else if (unavailableShards.length === 0) printMessage('Nothing is quarantined.');
    });
    if (unavailableShards.length > 0)
      throw new ParleyError(
        'SHARD_UNAVAILABLE',
        `could not check shard ${unavailableShards.join(', ')}: run parley doctor`,
      );
  });
}

function releaseCommand(): Command {
  const command = new Command('release')
    .description('retry the kept commands and end a quarantine')
    .argument('<id>', 'conversation or user ID from "quarantine list"')
    .option('--discard', 'drop the failed command instead of retrying it')
    .option('--force', 'with --discard, accept the loss of an acknowledged command or a removal');
  return withJson(command).action(async (id: string, options: ReleaseOptions) => {
    const { discard = false, force = false } = options;
    await callServer(command, (admin) => admin.releaseQuarantine({ id, discard, force }));
    printResult(options, { id, discarded: discard }, () =>
      printMessage(
        discard ? `Discarded the failed command and released ${id}.` : `Released ${id}.`,
      ),
    );
  });
}
