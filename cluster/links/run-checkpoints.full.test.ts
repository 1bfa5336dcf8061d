// @gate
// @group cluster-links
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { RunCheckpoints } from './run-checkpoints.ts';

describe('checkpoints within a run', () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-checkpoints-'));
  let ownDir: string;
  let peerDir: string;
  /** Node 2, which watches node 1. */
  let peer: RunCheckpoints;
  /** Each announcement of node 1, with its file at that moment. */
  let announced: { readonly checkpoint: number; readonly file: string }[];
  let warnings: string[];

  const getFile = (dataDir: string): string => join(dataDir, 'checkpoints.json');
  const readFile = (dataDir: string): string => readFileSync(getFile(dataDir), 'utf8');

  async function start(dataDir: string, run: string, cluster = 'ours'): Promise<RunCheckpoints> {
    const checkpoints = new RunCheckpoints({
      dataDir,
      run,
      log: { ...NOOP_LOGGER, warn: (message) => void warnings.push(message) },
    });
    checkpoints.setCluster(cluster);
    await checkpoints.advance(0);
    return checkpoints;
  }

  /** Advances node 1's first run, and announces a new checkpoint as its store would. */
  async function advance(own: RunCheckpoints, syncCount: number): Promise<void> {
    const before = own.durable;
    await own.advance(syncCount);
    if (own.durable === before) return;
    announced.push({ checkpoint: own.durable, file: readFile(ownDir) });
    peer.record(1, 'first', own.durable);
  }

  /** Restarts node 1 with the given file, and returns the peer's reason for rejecting it. */
  async function restartWith(file: string, run = 'next'): Promise<string | undefined> {
    writeFileSync(getFile(ownDir), file);
    return peer.getRejection(1, (await start(ownDir, run)).greeting);
  }

  beforeEach(async () => {
    [ownDir, peerDir] = [mkdtempSync(join(root, 'own-')), mkdtempSync(join(root, 'peer-'))];
    [announced, warnings] = [[], []];
    peer = await start(peerDir, 'peer');
  });
  after(() => rmSync(root, { recursive: true }));

  it('reveal a rollback, even after further restarts of either node', async () => {
    const own = await start(ownDir, 'first');
    const snapshot = readFile(ownDir);
    await advance(own, 1);
    assert.match((await restartWith(snapshot)) ?? '', /rolled back to a snapshot/);
    await peer.advance(0);
    peer = await start(peerDir, 'again');
    assert.match((await restartWith(readFile(ownDir), 'third')) ?? '', /rolled back/);
  });

  it('raise no alarm after a crash at the moment of an announcement', async () => {
    const own = await start(ownDir, 'first');
    for (const syncCount of [1, 5, 5, 2]) await advance(own, syncCount);
    assert.equal(announced.length, 3);
    for (const { checkpoint, file } of announced) {
      peer = await start(mkdtempSync(join(root, 'peer-')), 'peer');
      peer.record(1, 'first', checkpoint);
      assert.equal(await restartWith(file), undefined);
    }
  });

  it('are not announced while the disk rejects writes', async () => {
    const own = await start(ownDir, 'first');
    mkdirSync(`${getFile(ownDir)}.tmp`);
    for (const syncCount of [1, 2]) await advance(own, syncCount);
    assert.deepEqual([announced.length, warnings.length], [0, 1]);
    rmSync(`${getFile(ownDir)}.tmp`, { recursive: true });
    await advance(own, 2);
    assert.equal(announced.at(-1)?.checkpoint, 2);
  });

  it('accept an empty disk, a damaged file and a recovered cluster', async () => {
    const own = await start(ownDir, 'first');
    const snapshot = readFile(ownDir);
    await advance(own, 1);
    for (const file of ['', '{"own":', 'null']) assert.equal(await restartWith(file), undefined);
    await peer.advance(0);
    peer = await start(peerDir, 'again', 'ours.2');
    assert.equal(await restartWith(snapshot), undefined);
  });

  it('are not written by an idle node, even if its peers keep writing', async () => {
    const own = await start(ownDir, 'first');
    for (let call = 0; call < 2; call++) await peer.advance(0);
    const before = readFile(peerDir);
    for (const syncCount of [1, 2, 2, 2]) {
      await advance(own, syncCount);
      await peer.advance(0);
    }
    assert.equal(readFile(peerDir), before);
    assert.deepEqual(
      announced.map(({ checkpoint }) => checkpoint),
      [2, 3],
    );
  });

  it('are not written after a stop', async () => {
    const own = await start(ownDir, 'first');
    const writing = own.advance(1);
    await own.stop();
    const last = readFile(ownDir);
    await Promise.all([writing, own.advance(2)]);
    assert.match(last, /\["first",2\]/);
    assert.equal(readFile(ownDir), last);
  });
});
