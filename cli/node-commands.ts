/** `parley node …`: manages the cluster's nodes. */
import { Command } from 'commander';
import type { Plain } from '../proto/codec.ts';
import type { ClusterNode, ListSetting } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import { ask, smallNumber, tell, withJson } from './asking.ts';
import type { JsonOption } from './asking.ts';
import { momentOf, out, say, table } from './output.ts';

const IN_TURN =
  'one at a time, waiting until parley node list shows that the previous node is serving and has caught up';

export function nodeCommand(): Command {
  const node = new Command('node').description('manage cluster nodes');
  node.addCommand(list());
  node.addCommand(drain());
  node.addCommand(undrain());
  node.addCommand(add());
  node.addCommand(remove());
  return node;
}

function list(): Command {
  const command = new Command('list')
    .description('list nodes with their shards and replication lag')
    .option('--json', 'print the result as a JSON array');
  return command.action(async (options: JsonOption) => {
    const { nodes } = await ask(command, (admin) => admin.getCluster({}));
    tell(options, nodes, () => out(nodeTable(nodes)));
  });
}

function drain(): Command {
  const command = new Command('drain')
    .description('move shard leadership and clients off a node until it is undrained or restarted')
    .argument('<node>', 'node ID', smallNumber);
  return withJson(command).action(async (node: number, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.drainNode({ node }));
    tell(options, answer, () =>
      say(
        answer.changed
          ? `Node ${node} is drained: it is handing over its shards, and its clients are moving at a few hundred per second.`
          : `Node ${node} was already drained.`,
      ),
    );
  });
}

function undrain(): Command {
  const command = new Command('undrain')
    .description('allow a drained node to serve clients and lead shards again')
    .argument('<node>', 'node ID', smallNumber);
  return withJson(command).action(async (node: number, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.undrainNode({ node }));
    tell(options, answer, () =>
      say(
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

function add(): Command {
  const command = new Command('add')
    .description('print a join code for a new machine and the updated node list')
    .argument('<host:port>', 'address at which the other nodes will reach the new node')
    .option(
      '--gateway',
      'add a gateway-only node, which serves clients and stores no conversations',
    );
  return withJson(command).action(async (address: string, options: AddOptions) => {
    const { gateway = false } = options;
    const answer = await ask(command, (admin) => admin.addNode({ address, gateway }));
    const { node, code, expireTimeMs, list, secrets } = answer;
    tell(options, answer, () => {
      say(
        `Run this on the new machine, which becomes node ${node}, before ${momentOf(expireTimeMs)}:`,
      );
      out(`parley join ${code}`);
      say('Keep the code secret: it gives access to the key file.');
      if (secrets.length > 0)
        say(`It also gives access to ${secrets.join(', ')}, including the password.`);
      if (list === undefined) return say('The other nodes already have its address.');
      say(
        `After node ${node} has started, set this on all other nodes and restart them ${IN_TURN}:`,
      );
      out(settingOf(list));
    });
  });
}

function remove(): Command {
  const command = new Command('remove')
    .description('check that a node can be removed safely and print the updated node list')
    .argument('<node>', 'node ID', smallNumber);
  return withJson(command).action(async (node: number, options: JsonOption) => {
    const answer = await ask(command, (admin) => admin.removeNode({ node }));
    tell(options, answer, () => {
      say(`Node ${node} can be removed. Set this on all other nodes and restart them ${IN_TURN}:`);
      out(settingOf(answer.list));
      say(`Then stop node ${node} if it is still running.`);
      say(
        'It keeps the key file: see "Removed nodes" in docs/concepts/security.md to revoke its access.',
      );
    });
  });
}

function settingOf(list: Plain<ListSetting> | undefined): string {
  return `${list?.name}=${list?.value}`;
}

export function nodeTable(nodes: readonly Plain<ClusterNode>[]): string {
  return table(
    ['NODE', 'ROLES', 'LEADS', 'STORES', 'BEHIND', 'CONNECTIONS', 'VERSION', 'ADDRESS', 'STATE'],
    nodes.map((node) => {
      const { state } = node;
      return [
        `${node.node}`,
        state === undefined ? '?' : rolesOf(state.roles),
        `${node.shardsLed}`,
        state === undefined ? '?' : `${node.shardsHeld}`,
        `${node.entriesBehind}`,
        state === undefined ? '?' : `${state.connections}`,
        state?.version ?? '?',
        node.address === '' ? '-' : node.address,
        stateOf(node),
      ];
    }),
  );
}

/** Nodes that have both roles report an empty list. */
function rolesOf(roles: readonly string[]): string {
  return roles.length === 0 ? 'broker, gateway' : roles.join(', ');
}

function stateOf({ unreachable, state }: Plain<ClusterNode>): string {
  if (state === undefined) return `unreachable: ${unreachable}`;
  if (state.drained) return 'drained';
  return state.notReady.length === 0 ? 'serving' : state.notReady.join('; ');
}
