// @gate
// @group cluster-links
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { KnownRuns, beginRun, encodeRun, parseRun } from './known-runs.ts';

describe('tracking the starts of other nodes', () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-runs-'));
  after(() => rmSync(root, { recursive: true }));
  const directory = (): string => mkdtempSync(join(root, 'data-'));
  const start = (dataDir: string): ReturnType<typeof beginRun> => beginRun(dataDir, REAL_RANDOM);

  it('accepts every start of a data directory, but rejects an older backup of it', () => {
    const [own, other, backup] = [directory(), directory(), directory()];
    const known = new KnownRuns(own);
    known.setCluster('ours');
    assert.equal(known.getRejection(2, start(other)), undefined);
    cpSync(other, backup, { recursive: true });
    for (let i = 0; i < 3; i++) assert.equal(known.getRejection(2, start(other)), undefined);
    const again = new KnownRuns(own);
    again.setCluster('ours');
    assert.match(again.getRejection(2, start(backup)) ?? '', /older backup/);
    // After a cluster recovery, the other nodes' start counts are reset.
    again.setCluster('ours.2');
    assert.equal(again.getRejection(2, start(backup)), undefined);
  });

  it('keeps rejecting an older backup after it restarts, and keeps accepting the real directory', () => {
    const [other, backup] = [directory(), directory()];
    const known = new KnownRuns(directory());
    known.setCluster('ours');
    start(other);
    cpSync(other, backup, { recursive: true });
    assert.equal(known.getRejection(2, start(other)), undefined);
    for (let i = 0; i < 5; i++)
      assert.match(known.getRejection(2, start(backup)) ?? '', /older backup/);
    // Test with a few restarts that this node did not observe, and then with more restarts than a data directory keeps
    // track of.
    for (const unheard of [3, 70]) {
      for (let i = 0; i < unheard; i++) start(other);
      assert.equal(known.getRejection(2, start(other)), undefined);
    }
  });

  it('lets an empty disk replace the previous one, which may not return', () => {
    const [old, empty] = [directory(), directory()];
    const known = new KnownRuns(directory());
    known.setCluster('ours');
    assert.equal(known.getRejection(2, start(old)), undefined);
    assert.equal(known.getRejection(2, start(empty)), undefined);
    assert.match(known.getRejection(2, start(old)) ?? '', /a different data directory/);
    assert.equal(known.getRejection(3, start(old)), undefined);
  });

  it('rejects a copy while the other process is connected', () => {
    const [one, copy] = [directory(), directory()];
    const known = new KnownRuns(directory());
    known.setCluster('ours');
    start(one);
    cpSync(one, copy, { recursive: true });
    const run = start(one);
    assert.equal(known.getRejection(2, run), undefined);
    const close = known.trackLink(2, run);
    assert.match(known.getRejection(2, start(copy)) ?? '', /another process/);
    assert.equal(known.getRejection(2, run), undefined);
    close();
    assert.match(known.getRejection(2, { ...run, name: 'copy' }) ?? '', /a copy/);
  });

  it('reads a run from a greeting, unless it is missing or malformed', () => {
    const run = { data: 'a', start: 3, name: 'b', earlier: ['c', 'd'] };
    assert.deepEqual(parseRun(encodeRun(run)), run);
    assert.deepEqual(parseRun({ run: 'a 3 b' }), { ...run, earlier: [] });
    assert.equal(parseRun({}), undefined);
    assert.equal(parseRun({ run: 'a x b' }), undefined);
  });
});
