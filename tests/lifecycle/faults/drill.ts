/** One restore after an earlier fault. It checks the report against what the restored servers really have. */
import assert from 'node:assert/strict';
import { hash, randomBytes, randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { waitFor, waitForSuccess } from '../../../core/testing/wait-for.ts';
import { createRandom } from '../../system/crashes/nemesis-run.ts';
import { listDifferences } from '../differences.ts';
import { observeFile, upload } from '../features/files.ts';
import { assertLossReported } from '../health.ts';
import type { Installation, Machine } from '../installation.ts';
import type { Operator } from '../operator.ts';
import { ANONYMOUS, WAIT, type User, type World } from '../world.ts';
import { listBackupIds, readManifest, type Manifest } from './destination.ts';
import { FAULTS, type Expectation } from './faults.ts';

export interface DrillContext {
  readonly world: World;
  /** Asserts that every feature sees what it saw before the step. */
  readonly compare: () => Promise<void>;
}

/** The output of `parley restore --json`. */
interface Report {
  readonly isWhole: boolean;
  readonly backupId: string;
  readonly untilTimeMs: number;
  readonly accountsTimeMs: number;
  readonly shapeChanges: readonly string[];
  readonly notices: Readonly<Record<string, { readonly ids: readonly string[] } | undefined>>;
}

const EXIT_PARTIAL = 3;

export class Drill {
  readonly installation: Installation;
  readonly #operator: Operator;
  readonly #context: DrillContext;
  readonly #random: () => number;
  readonly #nodeCount: number;
  /** Marks the writes that only the newest backup has. No feature observes them. */
  readonly #mark = randomUUID();
  #late: { mediaId: string; file: unknown } | undefined;
  #session: User | undefined;

  constructor(operator: Operator, context: DrillContext, seed: number) {
    this.installation = operator.installation;
    this.#operator = operator;
    this.#context = context;
    this.#nodeCount = this.installation.nodes.length;
    // Small consecutive seeds would start with similar numbers.
    this.#random = createRandom(hash('sha256', String(seed), 'buffer').readUInt32BE());
  }

  pickBelow(limit: number): number {
    return Math.floor(this.#random() * limit);
  }

  pick<Item>(items: readonly Item[]): Item {
    return items[this.pickBelow(items.length)] ?? assert.fail('there is nothing to choose from');
  }

  note(text: string): void {
    process.stdout.write(`      Fault: ${text}\n`);
  }

  async stageFault(): Promise<Expectation> {
    const { isMigrated } = this.installation.layout;
    const fault = this.pick(FAULTS.filter(({ needsMigration }) => isMigrated || !needsMigration));
    this.note(fault.title);
    this.#session = await this.#context.world.logIn('witness');
    return fault.stage(this);
  }

  /** Runs without kills, which would leave an unknown number of backups. */
  async backUp(): Promise<Manifest> {
    const { backupDir } = this.installation;
    const known = listBackupIds(backupDir);
    await this.#operator.pickNode().run('backup', 'to', backupDir);
    const added = listBackupIds(backupDir).filter((id) => !known.includes(id));
    assert.equal(added.length, 1);
    return readManifest(backupDir, added.join());
  }

  async backUpTwice(): Promise<{ older: Manifest; newer: Manifest }> {
    const older = await this.backUp();
    await this.writeLate();
    return { older, newer: await this.backUp() };
  }

  /** Writes a message, a row and a file, and revokes a session. */
  async writeLate(): Promise<void> {
    const { world } = this.#context;
    const { witness } = world.shared;
    const mediaId = await upload(world, witness, randomBytes(1000));
    await world.send(witness, `direct:${witness.userId}`, this.#mark, {
      attachments: [{ mediaId }],
    });
    await world.call(witness, 'POST /v1/user-data', { kind: 'draft', key: this.#mark, value: 'A' });
    await world.call(this.#session ?? assert.fail(), 'DELETE /v1/auth/sessions/current');
    this.#late = { mediaId, file: await observeFile(world, witness, mediaId) };
  }

  async waitForRepeatedRevocation(): Promise<void> {
    const isRepeated = (): boolean =>
      this.installation.nodes.some(({ log }) => /"sessions":1,.*were applied again/.test(log));
    await waitFor(isRepeated, 'the lost revocation to be applied again', WAIT);
    await this.#assertRevoked();
  }

  async findAndRepair(): Promise<void> {
    this.note('found by a test, and repaired by a backup');
    const args = ['backup', 'test', this.installation.backupDir];
    const { code, stdout, stderr } = await this.#operator.pickNode().tryRun(args);
    assert.equal(code, 1, `the test passed a damaged backup: ${stdout}${stderr}`);
    await this.backUp();
  }

  /** Restores, and checks that the exit code and the report admit exactly the expected loss. */
  async restore(
    node: Machine,
    flags: readonly string[],
    { mayLoseFile, fallback }: Expectation,
  ): Promise<{ report: Report; stderr: string }> {
    const args = ['restore', this.installation.backupDir, '--json', ...flags];
    let result = await this.#operator.tryOffline(node, args);
    if (result.stderr.includes('is not empty')) {
      // The command was killed between finishing and printing its report.
      rmSync(node.dataDir, { recursive: true });
      result = await node.tryRun(args);
    }
    const { code, stdout, stderr } = result;
    assert.ok(code === 0 || code === EXIT_PARTIAL, stderr);
    const report = JSON.parse(stdout) as Report;
    const { lostFiles } = this.#context.world.shared;
    const lost = report.notices['lostFiles']?.ids.filter((id) => !lostFiles.includes(id)) ?? [];
    assert.ok(lost.length <= (mayLoseFile ? 1 : 0), stdout);
    lostFiles.push(...lost);
    const isWhole = lost.length === 0 && !fallback;
    assert.deepEqual([code, report.isWhole], [isWhole ? 0 : EXIT_PARTIAL, isWhole], stdout);
    if (fallback) {
      const { id, timeMs } = fallback.to;
      assert.partialDeepStrictEqual(report, {
        backupId: id,
        untilTimeMs: timeMs,
        accountsTimeMs: timeMs,
      });
      assert.deepEqual(report.notices['damagedBackups']?.ids, [`backups/${fallback.from.id}.json`]);
    }
    this.note(isWhole ? 'restored whole' : 'restored in part');
    return { report, stderr };
  }

  /** Checks the restarted servers, and accepts the loss if there is one. */
  async finish({ isWhole, shapeChanges }: Report, { fallback }: Expectation): Promise<void> {
    const hasShrunk = this.installation.nodes.length < this.#nodeCount;
    assert.match(shapeChanges.join('\n'), hasShrunk ? /^The members change from .*$/ : /^$/);
    if (!isWhole) {
      const node = this.#operator.pickNode();
      await assertLossReported(node);
      await waitForSuccess(() => node.run('accept-loss', '--yes'), WAIT);
    }
    await this.#assertLateWrites(!fallback);
  }

  async assertWhole(): Promise<void> {
    await this.#assertLateWrites(true);
    await this.#context.compare();
  }

  async #assertLateWrites(areRestored: boolean): Promise<void> {
    const { world } = this.#context;
    const { witness } = world.shared;
    const { mediaId, file } = this.#late ?? assert.fail('the fault made no late writes');
    const texts = await world.readTexts(witness, `direct:${witness.userId}`);
    assert.equal(texts.includes(this.#mark), areRestored, 'the late message');
    const drafts = JSON.stringify(await world.read(witness, '/v1/user-data'));
    assert.equal(drafts.includes(this.#mark), areRestored, 'the late draft');
    if (!areRestored) return;
    const restored = await observeFile(world, witness, mediaId);
    assert.deepEqual(listDifferences(file, restored, {}), []);
    await this.#assertRevoked();
  }

  async #assertRevoked(): Promise<void> {
    const { world } = this.#context;
    const { refreshToken } = this.#session ?? assert.fail();
    await world.getRejection(ANONYMOUS, 'POST /v1/auth/refresh', { refreshToken });
  }
}
