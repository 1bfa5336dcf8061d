/** `parley shard …`: shows which store leads each shard. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { Follower } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { callServer, parseSmallNumber, printResult, withJson } from './command-support.ts';
import type { JsonOption } from './command-support.ts';
import { printOutput, printMessage, formatTable } from './output.ts';

export function shardCommand(): Command {
  const shard = new Command('shard').description(
    'manage the shards that conversations are distributed across',
  );
  shard.addCommand(listShardsCommand());
  shard.addCommand(transferCommand());
  return shard;
}

function listShardsCommand(): Command {
  const command = new Command('list')
    .description('list shards with their leaders, followers and replication lag')
    .option('--json', 'print the result as a JSON array');
  return command.action(async (options: JsonOption) => {
    const { shards } = await callServer(command, (admin) => admin.getCluster({}));
    printResult(options, shards, () =>
      printOutput(
        formatTable(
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

function formatFollower({ node, entriesBehind, well }: Plain<Follower>): string {
  const lacks = entriesBehind === 0 ? '' : `${entriesBehind} behind`;
  const state = [lacks, well ? '' : 'falling behind'].filter((part) => part !== '').join(', ');
  return state === '' ? `node ${node}` : `node ${node} (${state})`;
}
