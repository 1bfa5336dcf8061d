/** `parley projections …`: manages the projection tables in the accounts PostgreSQL database. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { Projections } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { ask, tell, withJson } from './asking.ts';
import type { JsonOption } from './asking.ts';
import { momentOf, out, say } from './output.ts';

export function projectionsCommand(): Command {
  const projections = new Command('projections').description(
    'manage the conversation and message tables in PostgreSQL (PARLEY_PROJECTIONS)',
  );
  projections.addCommand(status());
  projections.addCommand(rebuild());
  return projections;
}

function status(): Command {
  const command = new Command('status').description('show how up to date the tables are');
  return withJson(command).action(async (options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.getProjections({}));
    tell(options, answer, () => out(inWords(answer)));
  });
}

function rebuild(): Command {
  const command = new Command('rebuild').description(
    'rebuild the tables; the old rows remain readable until the rebuild completes',
  );
  return withJson(command).action(async (options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.rebuildProjections({}));
    tell(options, answer, () =>
      say(
        answer.changed
          ? 'Rebuilding the tables. Run "parley projections status" to check progress.'
          : 'A rebuild is already in progress.',
      ),
    );
  });
}

function inWords(tables: Plain<Projections>): string {
  const { isRebuilding, shardsWhole, shards, completeTimeMs } = tables;
  const copied = `${shardsWhole} of ${shards} shards copied`;
  if (completeTimeMs === 0) return `initial build in progress: ${copied}`;
  const complete = `complete as of ${momentOf(completeTimeMs)}`;
  return isRebuilding ? `${complete}; rebuilding: ${copied}` : complete;
}
