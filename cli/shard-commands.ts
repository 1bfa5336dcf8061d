/** `parley shard …`: lists, transfers and splits shards. */
import { Command, InvalidArgumentError } from 'commander';
import { setTimeout as sleep } from 'node:timers/promises';
import { SHARDS_MAX } from '../broker/placement/shard-map.ts';
import { ParleyError, toParleyError } from '../core/errors.ts';
import { normalizeNumber } from '../core/portable/text/typed-input.ts';
import type { Plain } from '../proto/codec.ts';
import type { Follower } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { callCluster } from './awaited-nodes.ts';
import { callServer, parseSmallNumber, printResult, withJson } from './command-support.ts';
import type { JsonOption } from './command-support.ts';
import { printMessage, printTable } from './output.ts';

const SPLIT_POLL_MS = 500;
/** How long the command waits for a doubling that makes no progress. */
const SPLIT_STALLED_MS = 120_000;
const TEMPORARY_ERRORS: ReadonlySet<string> = new Set([
  'SHARD_UNAVAILABLE',
  'BACKEND_UNAVAILABLE',
  'COMMIT_UNKNOWN',
  'DEADLINE',
  'DRAINING',
]);

export function shardCommand(): Command {
  const shard = new Command('shard').description(
    'manage the shards that conversations are distributed across',
  );
  shard.addCommand(listShardsCommand());
  shard.addCommand(transferCommand());
  shard.addCommand(splitCommand());
  return shard;
}

function listShardsCommand(): Command {
  const command = new Command('list')
    .description('list shards with their leaders, followers and replication lag')
    .option('--json', 'print the result as a JSON array');
  return command.action(async (options: JsonOption) => {
    const { shards } = await callCluster(command, (admin) => admin.getCluster({}));
    printResult(options, shards, () =>
      printTable(
        ['SHARD', 'LEADER', 'FOLLOWERS'],
        shards.map(({ shard, leader, followers, stoppedNodes }) => [
          `${shard}`,
          leader === 0 ? 'none' : `node ${leader}`,
          [
            ...followers.map(formatFollower),
            ...stoppedNodes.map((node) => `node ${node} stopped after a fault`),
          ].join(', '),
        ]),
      ),
    );
  });
}

function transferCommand(): Command {
  const command = new Command('transfer')
    .description(
      'transfer shard leadership to a node, which keeps it until the node stops or you transfer it again',
    )
    .argument('<shard>', 'shard number', parseSmallNumber)
    .argument('<node>', 'ID of the new leader node', parseSmallNumber);
  return withJson(command).action(async (shard: number, node: number, options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.transferShard({ shard, node }));
    printResult(options, answer, () =>
      printMessage(
        answer.from === node
          ? `Shard ${shard} was already led by node ${node}.`
          : `Shard ${shard} is now led by node ${node} (previously node ${answer.from}).`,
      ),
    );
  });
}

function splitCommand(): Command {
  const command = new Command('split')
    .description('double the number of shards while the server runs; this cannot be undone')
    .requiredOption(
      '--to <count>',
      `shard count to reach: a power of two up to ${SHARDS_MAX}`,
      parseShardCount,
    )
    .option('--yes', 'confirm the split, which cannot be undone');
  return withJson(command).action(async (options: JsonOption & { to: number; yes?: boolean }) => {
    if (options.yes !== true)
      throw new ParleyError(
        'BAD_FIELD',
        `splitting into ${options.to} shards cannot be undone; back up first, then add --yes to confirm`,
      );
    const hasSplit = await callCluster(command, (admin) => splitShards(admin, options.to));
    printResult(options, { shards: options.to }, () =>
      printMessage(
        hasSplit
          ? `There are now ${options.to} shards.`
          : `There are already ${options.to} shards. Nothing changed.`,
      ),
    );
  });
}

function parseShardCount(typed: string): number {
  const text = normalizeNumber(typed);
  if (/^\d+$/.test(text) && SHARDS_MAX % Number(text) === 0) return Number(text);
  throw new InvalidArgumentError(`Expected a power of two up to ${SHARDS_MAX}, such as 64.`);
}

/** Returns false if there was nothing to do. */
async function splitShards(admin: AdminCalls, target: number): Promise<boolean> {
  let [shown, progress, progressMs] = ['', '', performance.now()];
  const isStalled = (): boolean => performance.now() - progressMs > SPLIT_STALLED_MS;
  const show = (line: string): void => {
    if (line !== shown) printMessage(line);
    shown = line;
  };
  for (;;) {
    const step = await admin.splitShards({ shards: target }).catch((error: unknown) => {
      // Leaders change while replicas spread out between two doublings, and a node may restart.
      const { reason, message } = toParleyError(error);
      if (progress === '' || !TEMPORARY_ERRORS.has(reason)) throw error;
      show(`Waiting: ${message}`);
      return undefined;
    });
    if (step?.phase === 'done') return progress !== '';
    if (step !== undefined) {
      const { phase, shards, remaining, awaitedNodes } = step;
      const line =
        phase === 'preparing'
          ? `Preparing for ${shards} shards: ${remaining} replicas left`
          : `Splitting: ${shards - remaining} of ${shards} shards ready`;
      if (line !== progress) [progress, progressMs] = [line, performance.now()];
      show([line, ...awaitedNodes.map((node) => `node ${node} is down or behind`)].join('; '));
      if (phase === 'preparing') continue;
    }
    if (isStalled())
      throw new ParleyError(
        'SHARD_UNAVAILABLE',
        'the split has made no progress for two minutes. No data is lost: fix the problems that parley doctor reports, then run the command again',
      );
    await sleep(SPLIT_POLL_MS);
  }
}

function formatFollower({ node, entriesBehind, well }: Plain<Follower>): string {
  const lacks = entriesBehind === 0 ? '' : `${entriesBehind} behind`;
  const state = [lacks, well ? '' : 'falling behind'].filter((part) => part !== '').join(', ');
  return state === '' ? `node ${node}` : `node ${node} (${state})`;
}
