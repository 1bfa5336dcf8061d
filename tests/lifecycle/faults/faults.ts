/** The faults that can precede a restore. Each stages two backups with writes between them, and says what may be lost. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { getSettingsPath } from '../../../platform/config/settings-file.ts';
import { assertLossReported } from '../health.ts';
import { getManifestPath, groupParts, type Manifest } from './destination.ts';
import type { Drill } from './drill.ts';

/** The losses that the restore must report. An empty object demands a whole restore. */
export interface Expectation {
  /** Set if an upload's part is unreadable. The features verify that exactly the listed file is gone. */
  readonly mayLoseFile?: boolean;
  readonly fallback?: { readonly from: Manifest; readonly to: Manifest };
  readonly keepsDatabase?: boolean;
}

interface Fault {
  readonly title: string;
  /** Set if the fault needs an external database and a `data.env`. */
  readonly needsMigration?: true;
  stage(drill: Drill): Promise<Expectation>;
}

const MINUTE_MS = 60_000;

export const FAULTS: readonly Fault[] = [
  {
    title: 'a damaged part',
    stage: (drill) =>
      harmPart(drill, (path) => {
        const bytes = readFileSync(path);
        const offset = drill.pickBelow(bytes.length);
        bytes.writeUInt8(bytes.readUInt8(offset) ^ 1, offset);
        writeFileSync(path, bytes);
      }),
  },
  { title: 'a missing part', stage: (drill) => harmPart(drill, rmSync) },
  {
    title: 'a truncated manifest',
    async stage(drill) {
      const { older, newer } = await drill.backUpTwice();
      const victim = drill.pick([older, newer, newer, newer]);
      const path = getManifestPath(drill.installation.backupDir, victim.id);
      truncateSync(path, drill.pickBelow(statSync(path).size));
      drill.note(victim === newer ? 'the newest' : 'the previous one');
      return victim === newer ? { fallback: { from: newer, to: older } } : {};
    },
  },
  {
    title: 'a shifted clock',
    async stage(drill) {
      const offsetMs = drill.pick([10, 180, -10]) * MINUTE_MS;
      drill.note(`${offsetMs / MINUTE_MS} minutes`);
      const backUpAt = (shiftMs: number) =>
        drill.installation.withClockShift(shiftMs, () => drill.backUp());
      const older = await backUpAt(Math.max(offsetMs, 0));
      await drill.writeLate();
      const newer = await backUpAt(Math.min(offsetMs, 0));
      assert.ok(older.timeMs > newer.timeMs, 'the shifted clock did not reach the backup');
      return {};
    },
  },
  {
    title: 'a lagging database',
    async stage(drill) {
      const { installation } = drill;
      const failOver = await installation.copyDatabase();
      await drill.writeLate();
      await drill.backUp();
      const { isMigrated } = installation.layout;
      if (isMigrated && drill.pickBelow(2) === 0) {
        drill.note('after the nodes were lost');
        await Promise.all(installation.nodes.map((node) => node.killAll()));
        await failOver();
        return { keepsDatabase: true };
      }
      await failOver();
      for (const node of new Set([installation.getNode(0), installation.getNode(-1)]))
        await assertLossReported(node);
      await drill.waitForRepeatedRevocation();
      // The database now has a change that the backup lacks, so the manual requires an empty one.
      return {};
    },
  },
  {
    title: 'a lost data.env',
    needsMigration: true,
    async stage(drill) {
      const { installation } = drill;
      await drill.writeLate();
      await drill.backUp();
      await installation.loseEverything();
      const node = drill.pick(installation.nodes);
      const path = getSettingsPath(node.dataDir);
      const settings = readFileSync(path);
      rmSync(path);
      const { report, stderr } = await drill.restore(node, [], {});
      assert.match(stderr, /\.env/);
      assert.match(report.shapeChanges.join('\n'), /database/);
      await installation.runStandalone(node, () => drill.assertWhole());
      // The operator heeds the warning, and restores again with the settings.
      writeFileSync(path, settings, { mode: 0o600 });
      return {};
    },
  },
];

async function harmPart(drill: Drill, harm: (path: string) => void): Promise<Expectation> {
  const { newer } = await drill.backUpTwice();
  const { path, of } = drill.pick(drill.pick(groupParts(drill.installation.backupDir, newer)));
  drill.note(of);
  harm(path);
  const isRepaired = drill.pickBelow(4) === 0;
  if (isRepaired) await drill.findAndRepair();
  return { mayLoseFile: !isRepaired && of.startsWith('media/') };
}
