/** `parley search …`: manages the message search index. */
import { Command } from 'commander';
import { formatSize } from './amounts.ts';
import type { Plain } from '../proto/codec.ts';
import type { SearchIndex } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { callServer, printResult, withJson, type JsonOption } from './command-support.ts';
import { escapeControls, printOutput, printMessage } from './output.ts';

export function searchCommand(): Command {
  const search = new Command('search').description('manage the message search index');
  search.addCommand(statusCommand());
  search.addCommand(rebuildCommand());
  return search;
}

function statusCommand(): Command {
  const command = new Command('status').description('show the progress and size of the index');
  return withJson(command).action(async (options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.getSearch({}));
    printResult(options, answer, () => printOutput(formatStatus(answer)));
  });
}

function rebuildCommand(): Command {
  const command = new Command('rebuild').description(
    'rebuild the index; search results can be incomplete until it finishes',
  );
  return withJson(command).action(async (options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.rebuildSearch({}));
    printResult(options, answer, () =>
      printMessage('Rebuilding the index. Run "parley search status" to check progress.'),
    );
  });
}

function formatStatus(index: Plain<SearchIndex>): string {
  const { location, switchingFrom, lastError } = index;
  const lines = [formatProgress(index)];
  if (location) lines.push(`Stored in ${location}`);
  if (switchingFrom) lines.push(`${switchingFrom} serves searches until the switch is complete.`);
  if (lastError) lines.push(`Index maintenance is failing: ${escapeControls(lastError)}`);
  return lines.join('\n');
}

function formatProgress({ shardsWhole, shards, bytes }: Plain<SearchIndex>): string {
  const size = formatSize(bytes);
  return shards > 0 && shardsWhole === shards
    ? `Search index: up to date, ${size}`
    : `Search index: ${shardsWhole} of ${shards} shards indexed, ${size}`;
}
