import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { utf8 } from '../../../core/bytes.ts';
import type { Index, ReplicaId, Term } from '../../../core/ids.ts';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import type { StateEntry, StateStore } from '../../../storage-engine/contract.ts';
import { PREFIX, shardKey, slotRange, stagedRange } from '../../../storage-engine/keys.ts';
import { MemoryStateStore, StateMedium } from '../../../storage-engine/memory-state-store.ts';
import { SHARD_PART, decodeApplied, decodeReplaced, encodeApplied } from '../flush/shard-meta.ts';
import { scanEntries, type ShardPartition } from './shard-content.ts';
import { StagedState } from './staged-state.ts';
import { checkPart, encodeEntries } from './state-parts.ts';

const SHARD = { shard: 0, shards: 2 } as const;
const NEIGHBOR = { shard: 1, shards: 2 } as const;
const PARTS = [[buildEntry(0, 'new a')], [buildEntry(4, 'new c'), buildEntry(6, 'new d')]];
const OLD = { index: 10, values: ['old a', 'old b'] };
const NEW = { index: 20, values: ['new a', 'new c', 'new d'] };

function buildEntry(slot: number, value: string): StateEntry {
  return { key: Uint8Array.of(...slotRange(PREFIX.header, slot).gte, 1), value: utf8(value) };
}

function buildApplied(index: number): Uint8Array {
  const configuration = { voters: [1, 2, 3] as ReplicaId[], outgoing: [], learners: [] };
  return encodeApplied({
    at: { index: index as Index, term: 1 as Term, configuration },
    stampMs: 0,
  });
}

async function open(medium: StateMedium): Promise<StateStore> {
  const state = new MemoryStateStore({ medium });
  await state.open();
  return state;
}

async function createMedium(): Promise<StateMedium> {
  const medium = new StateMedium();
  const batch = (await open(medium)).newBatch();
  const entries = [buildEntry(0, 'old a'), buildEntry(2, 'old b'), buildEntry(1, 'neighbor')];
  for (const { key, value } of entries) batch.put(key, value);
  batch.put(shardKey(SHARD.shard, SHARD_PART.applied), buildApplied(OLD.index));
  await batch.write({ sync: true });
  return medium;
}

async function transfer(staged: StagedState): Promise<void> {
  for (const [i, part] of PARTS.entries()) await staged.stage(i + 1, encodeEntries(part));
  await staged.install({ parts: PARTS.length, applied: buildApplied(NEW.index) });
  await staged.discard();
}

/** Cuts the power during the given write, which is then kept or lost. Returns false if the work needs fewer writes. */
async function crashDuring(
  medium: StateMedium,
  { write, isKept }: { readonly write: number; readonly isKept: boolean },
  work: (staged: StagedState) => Promise<void>,
): Promise<boolean> {
  const state = await open(medium);
  let writes = 0;
  medium.faults = {
    beforeWrite: () => {
      if (++writes === write) throw new Error('power failure');
    },
  };
  await work(new StagedState(state, SHARD)).catch((error: unknown) => {
    if (writes !== write) throw error;
  });
  medium.faults = {};
  medium.crash({ ...seededRandom(1), unit: () => (isKept ? 0 : 0.9) });
  return writes === write;
}

async function readValues(state: StateStore, partition: ShardPartition): Promise<string[]> {
  const values: string[] = [];
  for await (const entries of scanEntries(state, partition))
    for (const { value } of entries) values.push(Buffer.from(value).toString());
  return values;
}

/** Starts up, checks that the shard is usable and that nothing is left over, and returns the shard's state. */
async function recover(medium: StateMedium): Promise<typeof OLD> {
  const state = await open(medium);
  await new StagedState(state, SHARD).recover();
  assert.deepEqual(await state.range(stagedRange(SHARD.shard)), []);
  assert.deepEqual(await readValues(state, NEIGHBOR), ['neighbor']);
  const marker = await state.get(shardKey(SHARD.shard, SHARD_PART.replaced));
  if (marker !== undefined) assert.equal(decodeReplaced(marker).index, NEW.index);
  const applied = await state.get(shardKey(SHARD.shard, SHARD_PART.applied));
  assert.ok(applied !== undefined);
  return { index: decodeApplied(applied).at.index, values: await readValues(state, SHARD) };
}

describe('staged state', () => {
  /** The write that commits the switch. */
  const COMMIT = PARTS.length + 1;

  for (const isKept of [false, true])
    it(`leaves the old or the new state after a crash that ${isKept ? 'keeps' : 'loses'} any one write`, async () => {
      let write = 1;
      for (; ; write++) {
        const medium = await createMedium();
        if (!(await crashDuring(medium, { write, isKept }, transfer))) break;
        const isCommitted = write > COMMIT || (write === COMMIT && isKept);
        assert.deepEqual(await recover(medium), isCommitted ? NEW : OLD, `write ${write}`);
      }
      assert.ok(write > COMMIT + PARTS.length + 2);
    });

  it('completes the switch after another crash at any write during startup', async () => {
    let write = 1;
    for (; ; write++) {
      const medium = await createMedium();
      await crashDuring(medium, { write: COMMIT + 1, isKept: true }, transfer);
      if (!(await crashDuring(medium, { write, isKept: false }, (one) => one.recover()))) break;
      assert.deepEqual(await recover(medium), NEW, `write ${write}`);
    }
    assert.ok(write > PARTS.length + 2);
  });

  it('rejects a part that could not be copied into place', () => {
    const key = stagedRange(0).gte;
    assert.throws(() => checkPart(encodeEntries([{ key, value: key }])), /does not belong/);
    assert.throws(() => checkPart(encodeEntries(PARTS[0] ?? []).subarray(0, -1)), /read-past-end/);
  });
});
