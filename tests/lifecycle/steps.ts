/** The operator's procedures. They use only the commands that the manual describes. */
import assert from 'node:assert/strict';
import { scaleLoop } from '../../core/testing/soak.ts';
import { waitForNewestLevel } from '../upgrade/upgrade-steps.ts';
import { CURRENT_VERSION } from '../upgrade/versions.ts';
import type { Tolerance } from './differences.ts';
import { Drill, type DrillContext } from './faults/drill.ts';
import type { Machine } from './installation.ts';
import type { Operator } from './operator.ts';

export interface Step extends Tolerance {
  readonly title: string;
  /** Set if users keep writing during the step. */
  readonly isOnline?: true;
  /** Set if the step draws a fault. */
  readonly hasFault?: true;
  run(operator: Operator, context: DrillContext): Promise<void>;
}

const GROWN_NODES = 4;

const UPGRADE: Step = {
  title: 'upgrading',
  allowsNewFields: true,
  async run(operator) {
    const node = operator.pickNode();
    assert.equal(await node.stop(), 0);
    operator.installation.layout.version = CURRENT_VERSION;
    await operator.start(node);
    await waitForNewestLevel(node.url);
  },
};

const MIGRATE: Step = {
  title: 'migrating',
  async run(operator) {
    const { installation } = operator;
    const { layout, s3, mediaDir } = installation;
    const node = operator.pickNode();
    const [url, exitCode] = await Promise.all([installation.startDatabase(), node.stop()]);
    assert.equal(exitCode, 0);
    const address = await installation.allocateAddress();
    const files = s3 ? ['--to-media-s3', s3.url] : ['--to-media-dir', mediaDir];
    await operator.runOffline(
      node,
      'migrate',
      '--to-postgres',
      url,
      ...files,
      '--address',
      address,
    );
    layout.members = [{ id: node.id, address }];
    layout.isMigrated = true;
    await operator.start(node);
  },
};

const GROW: Step = {
  title: `growing to ${GROWN_NODES} nodes`,
  isOnline: true,
  async run(operator) {
    const { installation } = operator;
    const joining = [];
    while (installation.nodes.length + joining.length < GROWN_NODES) {
      const address = await installation.allocateAddress();
      const added = await operator.pickNode().run('node', 'add', address, '--json');
      const { node: id, code } = JSON.parse(added) as { node: number; code: string };
      joining.push({ id, address, code });
    }
    await Promise.all(
      joining.map(async ({ id, address, code }) => {
        await installation.getMachine(id).boot('--join', code);
        installation.layout.members.push({ id, address });
      }),
    );
    await operator.crashNode();
  },
};

const SPLIT: Step = {
  title: 'splitting the shards',
  isOnline: true,
  async run(operator) {
    const { layout } = operator.installation;
    layout.shards *= 2;
    await operator.runOnline(operator.pickNode(), [
      'shard',
      'split',
      '--to',
      `${layout.shards}`,
      '--yes',
    ]);
  },
};

const BACK_UP: Step = {
  title: 'creating and testing a backup',
  isOnline: true,
  async run(operator) {
    for (const action of ['to', 'test'])
      await operator.runOnline(operator.pickNode(), [
        'backup',
        action,
        operator.installation.backupDir,
      ]);
  },
};

const RESTORE: Step = {
  title: 'losing all storage and restoring',
  isRestore: true,
  async run(operator) {
    const { installation } = operator;
    await operator.runOnline(operator.pickNode(), ['backup', 'to', installation.backupDir]);
    await installation.loseEverything();
    const { broker } = await prepareNodes(operator);
    await operator.runOffline(broker, 'restore', installation.backupDir);
    await Promise.all(installation.nodes.map((node) => operator.start(node)));
  },
};

function createDrillStep(seed: number, nodeCount?: number): Step {
  return {
    title: `restoring${nodeCount === undefined ? '' : ` onto ${nodeCount} of the nodes`} after the fault of seed ${seed}`,
    isRestore: true,
    hasFault: true,
    async run(operator, context) {
      const { installation } = operator;
      const drill = new Drill(operator, context, seed);
      const expected = await drill.stageFault();
      await installation.loseEverything(expected);
      const { broker, flags } = await prepareNodes(operator, nodeCount);
      const { report } = await drill.restore(broker, flags, expected);
      await Promise.all(installation.nodes.map((node) => operator.start(node)));
      await drill.finish(report, expected);
    },
  };
}

/** Chooses the broker that restores. Without `nodeCount`, the members come from the backup. */
async function prepareNodes(
  operator: Operator,
  nodeCount?: number,
): Promise<{ broker: Machine; flags: string[] }> {
  const { installation } = operator;
  while (installation.nodes.length > (nodeCount ?? Infinity))
    await installation.discard(operator.pickNode());
  const broker = operator.pickNode(0);
  const list = installation.layout.members.map(({ id, address }) => `${id}=${address}`).join();
  // Every node list must name the restoring broker. The lists that `migrate` and `join` write all name node 1.
  if (broker.id !== 1 || nodeCount !== undefined)
    for (const node of installation.nodes) node.saveSettings({ PARLEY_CLUSTER_NODES: list });
  return { broker, flags: nodeCount === undefined ? [] : ['--nodes', list] };
}

const SHRINK: Step = {
  title: 'removing a node',
  isOnline: true,
  async run(operator) {
    const { installation } = operator;
    const { layout } = installation;
    const leaving = operator.pickNode();
    layout.members = layout.members.filter(({ id }) => id !== leaving.id);
    const node = operator.pickNode();
    const isRemoved = async () =>
      (JSON.parse(await node.run('node', 'list', '--json')) as unknown[]).length ===
      layout.members.length;
    await operator.runOnline(node, ['node', 'remove', `${leaving.id}`], isRemoved);
    await installation.discard(leaving);
  },
};

/** The restore step creates its own backup. */
export const STANDARD_ORDER: readonly Step[] = [UPGRADE, MIGRATE, GROW, SPLIT, RESTORE, SHRINK];

/**
 * Returns steps in a valid order: every step at full length, and otherwise two besides those that build the cluster.
 * Splits, backups and full restores can happen at any time after the upgrade.
 */
export function pickOrder(random: () => number): Step[] {
  const drawSeed = (): number => Math.floor(random() * 2 ** 31);
  const ontoFewer = createDrillStep(drawSeed(), random() < 0.5 ? 1 : GROWN_NODES - 1);
  const resizes = random() < 0.5 ? [SHRINK, GROW, ontoFewer] : [ontoFewer, GROW, SHRINK];
  const order = [UPGRADE, MIGRATE, GROW, ...resizes.slice(0, scaleLoop(resizes.length))];
  const others = [SPLIT, SPLIT, BACK_UP, createDrillStep(drawSeed())];
  const count = scaleLoop(others.length);
  while (others.length > count) others.splice(Math.floor(random() * others.length), 1);
  for (const step of others) order.splice(1 + Math.floor(random() * order.length), 0, step);
  return order;
}

/** Returns one restore per seed: three in ten on a standalone server, two in ten on four nodes, and the rest on one migrated node. */
export function listRestoreDrills(seeds: readonly number[]): Step[] {
  const drills = seeds.map((seed) => createDrillStep(seed));
  const standalone = Math.ceil((drills.length * 3) / 10);
  const grown = Math.ceil((drills.length * 2) / 10);
  return [
    UPGRADE,
    ...drills.slice(0, standalone),
    MIGRATE,
    ...drills.slice(standalone, -grown),
    GROW,
    ...drills.slice(-grown),
  ];
}
