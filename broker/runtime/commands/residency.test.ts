import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { DirectoryMachine } from '../../account/account-machine.ts';
import { compareBytes } from '../../../core/bytes.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { Tasks } from '../../../core/concurrency/tasks.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import {
  STATE_RANGE_LIMIT_MAX,
  type StateEntry,
  type StateRange,
  type StateStore,
} from '../../../storage-engine/contract.ts';
import { headerKey, senderRecordKey } from '../../../storage-engine/keys.ts';
import { encodeSparse } from '../../../storage-engine/sparse.ts';
import type { ConversationMachine, StateUnit } from '../../conversation/contract.ts';
import { testId } from '../../conversation/test-kit.ts';
import { Residency } from './residency.ts';

const CONVERSATION = testId(1, 4);
const VALUE = new Uint8Array(1);

interface LoadResult {
  readonly units: readonly StateUnit[];
  /** The number of key lookups and range queries sent to the store. */
  readonly gets: number;
  readonly ranges: number;
}

/** Loads the conversation from these entries. If `named` is given, the header lists those users. */
async function load(
  entries: readonly StateEntry[],
  named: Uint8Array | undefined,
): Promise<LoadResult> {
  let [gets, ranges] = [0, 0];
  const state = {
    getMany: (keys: readonly Uint8Array[]) => {
      gets++;
      return Promise.resolve(
        keys.map((key) => entries.find((entry) => compareBytes(entry.key, key) === 0)?.value),
      );
    },
    range: ({ gte, lt, limit = STATE_RANGE_LIMIT_MAX }: StateRange) => {
      ranges++;
      return Promise.resolve(
        entries
          .filter(({ key }) => compareBytes(key, gte) >= 0 && compareBytes(key, lt) < 0)
          .slice(0, limit),
      );
    },
  } as unknown as StateStore;
  const units: StateUnit[] = [];
  const machine = {
    residentBytes: 0,
    residentCount: 0,
    listSenders: () => named,
    isResident: () => units.length > 0,
    load: (_: Uint8Array, found: readonly StateUnit[]) => void units.push(...found),
  } as unknown as ConversationMachine;
  const time = new VirtualTime();
  const failures: unknown[] = [];
  const residency = new Residency({
    state,
    timers: time,
    tasks: new Tasks({
      max: 4,
      log: NOOP_LOGGER,
      onError: (_, error) => void failures.push(error),
    }),
    bytesMax: 1e9,
    listShards: () => [{ machine, accounts: new DirectoryMachine() }],
  });
  let isDone = false;
  residency.loadConversation(machine, CONVERSATION, () => {
    isDone = true;
  });
  await time.settle();
  assert.deepEqual(failures, []);
  assert.ok(isDone);
  return { units, gets, ranges };
}

describe('residency', () => {
  it('loads a whole conversation, regardless of the number of senders', async () => {
    const writers = STATE_RANGE_LIMIT_MAX + 10;
    const entries: StateEntry[] = [{ key: headerKey(CONVERSATION), value: VALUE }];
    for (let writer = 1; writer <= writers; writer++)
      entries.push({ key: senderRecordKey(CONVERSATION, testId(writer)), value: VALUE });
    const { units } = await load(entries, undefined);
    assert.equal(units.length, writers + 1);
    assert.deepEqual(units.at(-1)?.user, testId(writers));
  });

  it('loads a small conversation by the keys listed in its header, without a range scan', async () => {
    const entries: StateEntry[] = [
      { key: headerKey(CONVERSATION), value: VALUE },
      { key: senderRecordKey(CONVERSATION, testId(2)), value: VALUE },
      { key: senderRecordKey(CONVERSATION, testId(3)), value: VALUE },
    ];
    const named = new Uint8Array([...testId(1), ...testId(2), ...testId(3)]);
    const { units, gets, ranges } = await load(entries, named);
    assert.deepEqual(
      units.map(({ kind, user }) => [kind, [...user]]),
      [
        [0, []],
        [2, [...testId(2)]],
        [2, [...testId(3)]],
      ],
    );
    assert.deepEqual([gets, ranges], [2, 0]);
    assert.equal((await load([], named)).units.length, 0);
  });

  it('loads both sparse-encoded values and values stored before that encoding', async () => {
    const value = (i: number): Uint8Array => Uint8Array.of(1, ...new Uint8Array(30), i);
    const entries: StateEntry[] = [
      { key: headerKey(CONVERSATION), value: encodeSparse(value(1)).slice() },
      { key: senderRecordKey(CONVERSATION, testId(2)), value: encodeSparse(value(2)).slice() },
      { key: senderRecordKey(CONVERSATION, testId(3)), value: value(3) },
    ];
    for (const named of [new Uint8Array([...testId(2), ...testId(3)]), undefined]) {
      const { units } = await load(entries, named);
      assert.deepEqual(
        units.map((unit) => unit.value),
        [value(1), value(2), value(3)],
      );
    }
  });
});
