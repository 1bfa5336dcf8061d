/** `parley projections …`: manages the projection tables in the accounts PostgreSQL database. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { Projections } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import { formatUtcTime, printOutput, printMessage } from './output.ts';

export function projectionsCommand(): Command {
  const projections = new Command('projections').description(
    'manage the conversation and message tables in PostgreSQL (PARLEY_PROJECTIONS)',
  );
  projections.addCommand(statusCommand());
  projections.addCommand(rebuildCommand());
  return projections;
}

function statusCommand(): Command {
  const command = new Command('status').description('show how up to date the tables are');
  return withJson(command).action(async (options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.getProjections({}));
    printResult(options, answer, () => printOutput(formatStatus(answer)));
  });
}

function rebuildCommand(): Command {
  const command = new Command('rebuild').description(
    'rebuild the tables; the old rows remain readable until the rebuild completes',
  );
  return withJson(command).action(async (options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.rebuildProjections({}));
    printResult(options, answer, () =>
      printMessage(
        answer.changed
          ? 'Rebuilding the tables. Run "parley projections status" to check progress.'
          : 'A rebuild is already in progress.',
      ),
    );
  });
}

function formatStatus(tables: Plain<Projections>): string {
  const { isRebuilding, shardsWhole, shards, completeTimeMs } = tables;
  const copied = `${shardsWhole} of ${shards} shards copied`;
  if (completeTimeMs === 0) return `initial build in progress: ${copied}`;
  const complete = `complete as of ${formatUtcTime(completeTimeMs)}`;
  return isRebuilding ? `${complete}; rebuilding: ${copied}` : complete;
}
