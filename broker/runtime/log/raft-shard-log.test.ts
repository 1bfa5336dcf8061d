import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import { FrameWriter } from '../../../storage-engine/wal/frame.ts';
import { encodeConfiguration } from '../../consensus/configuration.ts';
import type { Configuration, Entry } from '../../consensus/message.ts';
import { RaftShardLog } from './raft-shard-log.ts';

const ENTRIES = 200;

/** Creates a log of committed but unapplied entries with these voters. The last entry may change the voters. */
function createRestoredLog(
  voters: readonly number[],
  last?: { readonly configuration: Configuration; readonly committed: number },
  entryBytes = 1,
): RaftShardLog {
  const term = 1 as Term;
  const committed = last?.committed ?? ENTRIES;
  const entries = Array.from({ length: ENTRIES }, (_, i): Entry => {
    const index = (i + 1) as Index;
    if (last === undefined || index < ENTRIES)
      return { term, index, kind: 'command', payload: new Uint8Array(entryBytes).fill(i) };
    return { term, index, kind: 'config', payload: encodeConfiguration(last.configuration) };
  });
  const configuration = { voters: voters as ReplicaId[], outgoing: [], learners: [] };
  const log = new RaftShardLog({
    shard: 0,
    id: 1 as ReplicaId,
    random: () => 0.5,
    electionTicks: 10,
    heartbeatTicks: 2,
    uncommittedBytesMax: 1e6,
    keptBytes: 4 << 20,
    restored: {
      hard: { term, vote: 1 as ReplicaId, commit: committed as Index },
      snapshot: { index: 0 as Index, term: 0 as Term, configuration },
      entries,
      applied: 0 as Index,
      isSuspect: false,
    },
    events: { onRead: () => undefined, onLeadershipChange: () => undefined },
    send: () => undefined,
    sendState: () => undefined,
    onTransition: () => undefined,
  });
  log.collect(new FrameWriter());
  assert.equal(log.committed, committed);
  return log;
}

describe('an in-memory shard log', () => {
  it('releases applied entries on a sole replica, whether or not they are flushed', () => {
    const log = createRestoredLog([1]);
    log.reportApplied(10);
    assert.equal(log.getEntry(1).index, 1);
    log.reportApplied(150);
    assert.equal(log.status.first, 151);
    assert.throws(() => log.getEntry(150), /log.entry-in-log/);
    assert.deepEqual(log.getEntry(151).payload, Uint8Array.of(150));
    log.trim(100);
    log.trim(150);
    assert.equal(log.status.first, 151);
  });

  it('flushes the committed membership, not a newer one that may still be rolled back', () => {
    const [one, two] = [[1], [1, 2]].map((ids) => ({
      voters: ids as ReplicaId[],
      outgoing: [],
      learners: [],
    }));
    assert.ok(one !== undefined && two !== undefined);
    const log = createRestoredLog([1], { configuration: two, committed: ENTRIES - 1 });
    assert.deepEqual(log.status.configuration, two);
    log.reportApplied(ENTRIES - 1);
    assert.deepEqual(log.snapshotAt(ENTRIES - 1, 1).configuration, one);
  });

  it('counts a departing member until its removal entry is applied', () => {
    const configuration = { voters: [1 as ReplicaId], outgoing: [], learners: [] };
    const log = createRestoredLog([1, 2], { configuration, committed: ENTRIES });
    assert.ok(log.hasMember(2 as ReplicaId));
    log.reportApplied(ENTRIES);
    assert.ok(!log.hasMember(2 as ReplicaId));
  });

  it('retains entries that other replicas may lack: all until they are flushed, then the newest 4 MiB', () => {
    const log = createRestoredLog([1, 2, 3], undefined, 64 * 1024);
    log.reportApplied(150);
    assert.equal(log.status.first, 1);
    log.trim(60);
    assert.equal(log.status.first, 1);
    log.trim(150);
    assert.equal(log.status.first, 150 - 64 + 1);
  });
});
