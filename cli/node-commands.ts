/** `parley node …`: manages the cluster's nodes. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { ClusterNode, ListSetting } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { callServer, parseSmallNumber, printResult, withJson } from './command-support.ts';
import type { JsonOption } from './command-support.ts';
import { formatUtcTime, printOutput, printMessage, formatTable } from './output.ts';

const IN_TURN =
  'one at a time, waiting until parley node list shows that the previous node is serving and has caught up';

export function nodeCommand(): Command {
  const node = new Command('node').description('manage cluster nodes');
  node.addCommand(listCommand());
  node.addCommand(drainCommand());
  node.addCommand(undrainCommand());
  node.addCommand(addCommand());
  node.addCommand(removeCommand());
  return node;
}

function listCommand(): Command {
  const command = new Command('list')
    .description('list nodes with their shards and replication lag')
    .option('--json', 'print the result as a JSON array');
  return command.action(async (options: JsonOption) => {
    const { nodes } = await callServer(command, (admin) => admin.getCluster({}));
    printResult(options, nodes, () => printOutput(formatNodeTable(nodes)));
  });
}

function drainCommand(): Command {
  const command = new Command('drain')
    .description('move shard leadership and clients off a node until it is undrained or restarted')
    .argument('<node>', 'node ID', parseSmallNumber);
  return withJson(command).action(async (node: number, options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.drainNode({ node }));
    printResult(options, answer, () =>
      printMessage(
        answer.changed
          ? `Node ${node} is drained: it is handing over its shards, and its clients are moving at a few hundred per second.`
          : `Node ${node} was already drained.`,
      ),
    );
  });
}

function undrainCommand(): Command {
  const command = new Command('undrain')
    .description('allow a drained node to serve clients and lead shards again')
    .argument('<node>', 'node ID', parseSmallNumber);
  return withJson(command).action(async (node: number, options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.undrainNode({ node }));
    printResult(options, answer, () =>
      printMessage(
        answer.changed
          ? `Node ${node} is serving clients again and will get its shards back within a minute.`
          : `Node ${node} was not drained.`,
      ),
    );
  });
}

interface AddOptions extends JsonOption {
  readonly gateway?: boolean;
}

function addCommand(): Command {
  const command = new Command('add')
    .description('print the updated node list and a join code for a new machine')
    .argument('<host:port>', 'address at which the other nodes will reach the new node')
    .option(
      '--gateway',
      'add a gateway-only node, which serves clients and stores no conversations',
    );
  return withJson(command).action(async (address: string, options: AddOptions) => {
    const { gateway = false } = options;
    const answer = await callServer(command, (admin) => admin.addNode({ address, gateway }));
    const { node, code, expireTimeMs, list, secrets } = answer;
    printResult(options, answer, () => {
      printMessage(
        `Run this on the new machine, which becomes node ${node}, before ${formatUtcTime(expireTimeMs)}:`,
      );
      printOutput(`parley join ${code}`);
      printMessage('Keep the code secret: it gives access to the key file.');
      if (secrets.length > 0)
        printMessage(`It also gives access to ${secrets.join(', ')}, including the password.`);
      if (list === undefined) return printMessage('The other nodes already have its address.');
      printMessage(
        `After node ${node} has started, set this on all other nodes and restart them ${IN_TURN}:`,
      );
      printOutput(formatSetting(list));
    });
  });
}

function removeCommand(): Command {
  const command = new Command('remove')
    .description('check that a node can be removed safely and print the updated node list')
    .argument('<node>', 'node ID', parseSmallNumber);
  return withJson(command).action(async (node: number, options: JsonOption) => {
    const answer = await callServer(command, (admin) => admin.removeNode({ node }));
    printResult(options, answer, () => {
      printMessage(
        `Node ${node} can be removed. Set this on all other nodes and restart them ${IN_TURN}:`,
      );
      printOutput(formatSetting(answer.list));
      printMessage(`Then stop node ${node} if it is still running.`);
      printMessage(
        'It keeps the key file: see "Removed nodes" in docs/concepts/security.md to revoke its access.',
      );
    });
  });
}

function formatSetting(list: Plain<ListSetting> | undefined): string {
  return `${list?.name}=${list?.value}`;
}

export function formatNodeTable(nodes: readonly Plain<ClusterNode>[]): string {
  return formatTable(
    ['NODE', 'ROLES', 'LEADS', 'STORES', 'BEHIND', 'CONNECTIONS', 'VERSION', 'ADDRESS', 'STATE'],
    nodes.map((node) => {
      const { state } = node;
      return [
        `${node.node}`,
        state === undefined ? '?' : formatRoles(state.roles),
        `${node.shardsLed}`,
        state === undefined ? '?' : `${node.shardsHeld}`,
        `${node.entriesBehind}`,
        state === undefined ? '?' : `${state.connections}`,
        state?.version ?? '?',
        node.address === '' ? '-' : node.address,
        formatState(node),
      ];
    }),
  );
}

/** Nodes that have both roles report an empty list. */
function formatRoles(roles: readonly string[]): string {
  return roles.length === 0 ? 'broker, gateway' : roles.join(', ');
}

function formatState({ unreachable, state }: Plain<ClusterNode>): string {
  if (state === undefined) return `unreachable: ${unreachable}`;
  if (state.drained) return 'drained';
  return state.notReady.length === 0 ? 'serving' : state.notReady.join('; ');
}
