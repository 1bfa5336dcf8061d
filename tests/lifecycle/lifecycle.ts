/** Defines one test for each step of an installation's life. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { after, afterEach, before, it, type Suite } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { S3UnderTest } from '../s3/s3-under-test.ts';
import type { Json } from '../harness/users/rest-user.ts';
import { APP_JWT_SETTINGS } from '../system/server-api/app-jwt.ts';
import { extractRelease } from '../upgrade/versions.ts';
import { Checkpoints } from './checkpoints.ts';
import { FeatureRunner } from './feature-runner.ts';
import { waitForDoctor } from './health.ts';
import { getClockSettings, Installation, type Layout } from './installation.ts';
import { assertInventoryCovered } from './inventory-coverage.ts';
import { Operator } from './operator.ts';
import { OutsideServices, type Delivery } from './outside-services.ts';
import type { Step } from './steps.ts';
import { World, type SharedState } from './world.ts';

interface LifecycleOptions {
  /** Names the folder of the checkpoints. */
  readonly name: string;
  /** The first step must be the upgrade. */
  readonly steps: readonly Step[];
  readonly fileStore: 'directory' | 'S3';
  /** If set, processes are killed during the steps. */
  readonly random?: () => number;
}

interface SavedRun {
  readonly stepsDone: number;
  readonly nextPort: number;
  readonly layout: Layout;
  readonly shared: SharedState;
  readonly states: Json;
  readonly deliveries: Delivery[];
}

/** Version 0.3.0. */
const FIRST_RELEASE = 'e89b1c86';
const SHARDS = 2;
/** Checkpoints contain addresses, so they use fixed ports, below those of `findFreePort`. */
const CHECKPOINT_PORT = 9700;
export const SETTINGS: Readonly<Record<string, string>> = {
  ...APP_JWT_SETTINGS,
  PARLEY_SHARDS: String(SHARDS),
  PARLEY_ENCRYPTION: 'on',
  PARLEY_PROJECTIONS: 'on',
  PARLEY_RATE_LIMITS: 'off',
  PARLEY_REQUEST_RATE: '1000000',
  PARLEY_ACCESS_TOKEN_TTL_MS: '86400000',
};

export function testLifecycle(
  suite: Suite,
  { name, steps, fileStore, random }: LifecycleOptions,
): void {
  // Each step needs the result of the previous one.
  suite.bail(true);
  const directory = process.env['LIFECYCLE_DIR'];
  const s3 = fileStore === 'S3' ? new S3UnderTest() : undefined;
  const checkpoints =
    directory && !s3 ? new Checkpoints<SavedRun>(resolve(directory, name)) : undefined;
  const saved = checkpoints?.load();
  const states = saved?.states ?? {};
  const outside = new OutsideServices();
  let nextPort = CHECKPOINT_PORT;
  let installation: Installation;
  let world: World;
  let features: FeatureRunner;

  before(async () => {
    const allocatePort = checkpoints ? async () => nextPort++ : findFreePort;
    const root = checkpoints?.root ?? mkdtempSync(join(tmpdir(), 'parley-life-'));
    const layout = saved?.layout ?? {
      version: await extractRelease(FIRST_RELEASE),
      members: [{ id: 1, address: '' }],
      shards: SHARDS,
      isMigrated: false,
    };
    await outside.start(allocatePort);
    installation = new Installation({
      root,
      layout,
      s3,
      allocatePort,
      settings: {
        ...SETTINGS,
        ...outside.settings,
        ...(steps.some(({ hasFault }) => hasFault) && getClockSettings(root)),
      },
    });
    world = new World(installation, outside);
    features = new FeatureRunner(world, states);
    if (saved) {
      nextPort = saved.nextPort;
      world.shared = saved.shared;
      outside.deliveries = saved.deliveries;
    }
    await s3?.start();
    await installation.start();
    if (!saved) await world.setUp();
  });

  afterEach(function () {
    if (this.currentTest?.isFailed()) process.stdout.write(`${installation.formatLogs()}\n`);
  });

  after(async () => {
    await installation.close();
    await Promise.all([outside.stop(), s3?.remove()]);
    if (!checkpoints) rmSync(installation.root, { recursive: true, force: true, maxRetries: 5 });
  });

  for (const [index, step] of [...steps.entries()].slice(saved?.stepsDone))
    it(`step ${index + 1}: ${step.title} loses nothing${step.hasFault ? ' that is not listed' : ''}`, async () => {
      await features.fill(index > 0);
      await verifyStep(step, index);
      if (!checkpoints) return;
      await installation.stop();
      const stepsDone = index + 1;
      checkpoints.save(stepsDone, {
        stepsDone,
        nextPort,
        states,
        layout: installation.layout,
        shared: world.shared,
        deliveries: outside.deliveries,
      });
      await installation.start();
    });

  it('still accepts writes, and the comparison detects lost rows and files', async () => {
    await features.write();
    const observed = await features.observe();
    await installation.withDatabase((session) =>
      session.run('delete from parley_webhooks.webhooks'),
    );
    await installation.loseFiles();
    await assert.rejects(features.compare(observed, {}), ({ message }: Error) => {
      assert.match(message, /^webhooks \(compare\)/m);
      assert.match(message, /^attachments \(compare\)/m);
      return true;
    });
  });

  async function verifyStep(step: Step, index: number): Promise<void> {
    const operator = new Operator(installation, random);
    await features.write();
    const observed = await features.observe();
    const compare = (): Promise<void> => features.compare(observed, step);
    const run = async (): Promise<void> => {
      try {
        await step.run(operator, { world, compare });
      } finally {
        if (random) process.stdout.write(`Killed: ${operator.kills.join(', ')}\n`);
      }
      await waitForDoctor(world, operator.pickNode());
    };
    await (step.isOnline ? features.writeDuring(run()) : run());
    await compare();
    // Some features are filled only after the upgrade.
    if (index > 0) await assertInventoryCovered(installation);
    await features.probe(step);
  }
}
