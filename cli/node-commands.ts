/** `parley node …`: manages the cluster's nodes. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Command } from 'commander';
import { ParleyError } from '../core/errors.ts';
import type { Plain } from '../proto/codec.ts';
import type { ClusterNode } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';
import { callCluster } from './awaited-nodes.ts';
import { callServer, parseSmallNumber, printResult, withJson } from './command-support.ts';
import type { JsonOption } from './command-support.ts';
import { formatUtcTime, pluralize, printOutput, printMessage, formatTable } from './output.ts';

const REMOVAL_POLL_MS = 500;
const REDUNDANT_BROKERS_MIN = 3;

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
    const { nodes } = await callCluster(command, (admin) => admin.getCluster({}));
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
  readonly region?: string;
  readonly zone?: string;
  readonly host?: string;
}

function addCommand(): Command {
  const command = new Command('add')
    .description('add a node to the cluster and print the command that starts it')
    .argument('<host:port>', 'address at which the other nodes will reach the new node')
    .option(
      '--gateway',
      'add a gateway-only node, which serves clients and stores no conversations',
    )
    .option('--region <name>', 'region label of the new node (PARLEY_REGION)')
    .option('--zone <name>', 'zone label of the new node (PARLEY_ZONE)')
    .option('--host <name>', 'label of the new node’s machine (PARLEY_NODE_HOST)');
  return withJson(command).action(async (address: string, options: AddOptions) => {
    const { gateway, region, zone, host } = options;
    const request = { address, gateway, region, zone, host };
    const answer = await callServer(command, (admin) => admin.addNode(request));
    const { node, code, expireTimeMs, secrets } = answer;
    printResult(options, answer, () => {
      printMessage(
        `Run this on the new machine, which becomes node ${node}, before ${formatUtcTime(expireTimeMs)}:`,
      );
      printOutput(`parley start --join ${code}`);
      printMessage('Keep the code secret: it gives access to the key file.');
      if (secrets.length > 0)
        printMessage(`It also gives access to ${secrets.join(', ')}, including the password.`);
      printMessage('You do not need to change or restart the other nodes.');
    });
  });
}

interface RemoveOptions extends JsonOption {
  readonly cancel?: boolean;
}

function removeCommand(): Command {
  const command = new Command('remove')
    .description(
      'drain a node, move its replicas to the other nodes and remove it from the cluster',
    )
    .argument('<node>', 'node ID', parseSmallNumber)
    .option('--cancel', 'cancel a removal that is still in progress');
  return withJson(command).action(async (node: number, options: RemoveOptions) => {
    if (options.cancel === true) {
      const canceled = await callServer(command, (admin) =>
        admin.decommissionNode({ node, cancel: true }),
      );
      return printResult(options, canceled, () =>
        printMessage(
          `Node ${node} stays in the cluster. Moves in progress finish first, and then replicas return to it.`,
        ),
      );
    }
    const { answer, remaining } = await callServer(command, async (admin) => {
      const started = await admin.decommissionNode({ node });
      printMessage(
        `Removing node ${node}. The removal continues if you interrupt this command. If it stalls, run parley doctor. To stop it, run: parley node remove ${node} --cancel`,
      );
      return { answer: started, remaining: await waitForRemoval(admin, node) };
    });
    printResult(options, answer, () => {
      printMessage(`Node ${node} was removed. You can switch off its machine.`);
      printMessage(
        'It keeps the key file: see "Removed nodes" in docs/concepts/security.md to revoke its access.',
      );
      const warning = describeLostRedundancy(remaining);
      if (warning !== undefined) printMessage(warning);
    });
  });
}

/** An unreachable node reports no roles, so it counts as a broker. */
export function describeLostRedundancy(nodes: readonly Plain<ClusterNode>[]): string | undefined {
  const brokers = nodes.filter(({ state }) => formatRoles(state?.roles ?? []).includes('broker'));
  if (brokers.length >= REDUNDANT_BROKERS_MIN) return undefined;
  return `With ${pluralize(brokers.length, 'broker')} left, the cluster no longer survives a broker failure. Use parley node add to return to three.`;
}

/** Prints a line whenever the progress changes. Returns the remaining nodes. */
async function waitForRemoval(
  admin: AdminCalls,
  node: number,
): Promise<readonly Plain<ClusterNode>[]> {
  for (let printed = ''; ; await sleep(REMOVAL_POLL_MS)) {
    const { nodes } = await admin.getCluster({});
    const leaving = nodes.find((one) => one.node === node);
    if (leaving === undefined) return nodes;
    if (leaving.membership !== 'leaving')
      throw new ParleyError('BAD_FIELD', `the removal of node ${node} was canceled`);
    const drained = nodes.filter((one) => one.membership !== 'leaving' && one.state?.drained);
    const down = nodes.filter((one) => one !== leaving && one.state === undefined);
    const line = [
      `${pluralize(leaving.shardsDeparting, 'replica')} left to move`,
      ...down.map((one) => `node ${one.node} is unreachable, which may delay the removal`),
      ...drained.map((one) => `node ${one.node} is drained and accepts no replicas`),
    ].join('; ');
    if (line !== printed) printMessage(line);
    printed = line;
  }
}

export function formatNodeTable(nodes: readonly Plain<ClusterNode>[]): string {
  const hasLabels = nodes.some(({ region, zone }) => region !== '' || zone !== '');
  const hasHosts = nodes.some(({ host }) => host !== '');
  const labels = hasLabels ? ['REGION', 'ZONE'] : [];
  return formatTable(
    [
      'NODE',
      'ROLES',
      'LEADS',
      'STORES',
      'BEHIND',
      'CONNECTIONS',
      'VERSION',
      'ADDRESS',
      ...labels,
      ...(hasHosts ? ['HOST'] : []),
      'STATE',
    ],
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
        ...(hasLabels ? [node.region || '-', node.zone || '-'] : []),
        ...(hasHosts ? [node.host || '-'] : []),
        [formatState(node), ...formatRebalancing(node)].join('; '),
      ];
    }),
  );
}

/** Nodes that have both roles report an empty list. */
function formatRoles(roles: readonly string[]): string {
  return roles.length === 0 ? 'broker, gateway' : roles.join(', ');
}

function formatRebalancing({
  membership,
  shardsArriving,
  shardsDeparting,
}: Plain<ClusterNode>): string[] {
  return [
    membership === 'leaving' ? 'being removed' : '',
    shardsArriving > 0 ? `receiving ${pluralize(shardsArriving, 'replica')}` : '',
    shardsDeparting > 0 ? `handing over ${pluralize(shardsDeparting, 'replica')}` : '',
  ].filter((part) => part !== '');
}

function formatState({ unreachable, state, membership }: Plain<ClusterNode>): string {
  if (state === undefined && membership === 'joining') return 'added, but not started yet';
  if (state === undefined) return `unreachable: ${unreachable}`;
  if (state.drained) return 'drained';
  return state.notReady.length === 0 ? 'serving' : state.notReady.join('; ');
}
