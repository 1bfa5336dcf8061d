import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import {
  ConfigurationHistory,
  decodeConfiguration,
  encodeConfiguration,
  computeFirstStep,
  isJoint,
  isWellFormed,
  lastStep,
  getMembers,
  getVoters,
} from './configuration.ts';
import type { Configuration, Entry } from './message.ts';

const toIds = (...numbers: number[]): ReplicaId[] => numbers as ReplicaId[];
const toIndex = (index: number): Index => index as Index;
const createConfig = (
  voters: number[],
  outgoing: number[] = [],
  learners: number[] = [],
): Configuration => ({
  voters: toIds(...voters),
  outgoing: toIds(...outgoing),
  learners: toIds(...learners),
});
const createConfigEntry = (index: number, configuration: Configuration): Entry => ({
  index: toIndex(index),
  term: 1 as Term,
  kind: 'config',
  payload: encodeConfiguration(configuration),
});

describe('configuration', () => {
  it('round-trips through its payload, up to the largest id', () => {
    const configuration = createConfig([1, 2, Number.MAX_SAFE_INTEGER], [1, 4294967296], [7]);
    assert.deepEqual(decodeConfiguration(encodeConfiguration(configuration)), configuration);
  });

  it('has a stable payload (golden bytes)', () => {
    const hex = Buffer.from(encodeConfiguration(createConfig([1, 2], [1], [3]))).toString('hex');
    assert.equal(
      hex,
      '01' +
        '02' +
        '0000000000000001' +
        '0000000000000002' +
        '01' +
        '0000000000000001' +
        '01' +
        '0000000000000003',
    );
  });

  it('rejects a payload that is truncated, too long or in another format', () => {
    const payload = encodeConfiguration(createConfig([1, 2, 3]));
    assert.throws(() => decodeConfiguration(payload.subarray(0, 9)), {
      name: 'InvariantViolation',
    });
    assert.throws(() => decodeConfiguration(Uint8Array.of(...payload, 0)), {
      rule: 'configuration.payload-exact',
    });
    assert.throws(() => decodeConfiguration(Uint8Array.of(2, 0, 0, 0)), {
      rule: 'configuration.format-known',
    });
  });

  it('goes through a joint step if and only if the voters change', () => {
    const joint = computeFirstStep(createConfig([1, 2, 3]), {
      voters: toIds(5, 4, 1),
      learners: [],
    });
    assert.deepEqual(joint, createConfig([1, 4, 5], [1, 2, 3]));
    assert.ok(isJoint(joint));
    assert.deepEqual(lastStep(joint), createConfig([1, 4, 5]));
    const learner = computeFirstStep(createConfig([1, 2, 3]), {
      voters: toIds(3, 2, 1),
      learners: toIds(4),
    });
    assert.deepEqual(learner, createConfig([1, 2, 3], [], [4]));
  });

  it('does not start a second change while joint', () => {
    assert.throws(
      () => computeFirstStep(createConfig([1], [2]), { voters: toIds(3), learners: [] }),
      {
        rule: 'configuration.one-change-at-a-time',
      },
    );
  });

  it('lists each member once, and lists a voter being demoted to learner as a voter', () => {
    assert.deepEqual(getMembers(createConfig([3, 1], [1, 2], [2, 9])), toIds(1, 2, 3, 9));
    assert.deepEqual(getVoters(createConfig([3, 1], [1, 2], [2, 9])), toIds(1, 2, 3));
  });

  it('requires at least one voter and no duplicate ids', () => {
    assert.ok(isWellFormed({ voters: toIds(1), learners: toIds(2) }));
    assert.ok(!isWellFormed({ voters: [], learners: toIds(2) }));
    assert.ok(!isWellFormed({ voters: toIds(1, 1), learners: [] }));
    assert.ok(!isWellFormed({ voters: toIds(1), learners: toIds(1) }));
    assert.ok(!isWellFormed({ voters: toIds(0), learners: [] }));
    assert.ok(!isWellFormed({ voters: toIds(1.5), learners: [] }));
  });
});

describe('configuration history', () => {
  const history = (): ConfigurationHistory => {
    const made = new ConfigurationHistory({
      index: toIndex(5),
      term: 1 as Term,
      configuration: createConfig([1]),
    });
    made.append(createConfigEntry(7, createConfig([1, 2], [1])));
    made.append(createConfigEntry(9, createConfig([1, 2])));
    return made;
  };

  it('returns the configuration in effect at each index', () => {
    assert.deepEqual(history().at(toIndex(6)), createConfig([1]));
    assert.deepEqual(history().at(toIndex(8)), createConfig([1, 2], [1]));
    assert.deepEqual(history().at(toIndex(20)), createConfig([1, 2]));
    assert.throws(() => history().at(toIndex(4)), { rule: 'configuration.index-in-log' });
  });

  it('rolls back when entries are truncated, but never below the base', () => {
    const cut = history();
    cut.truncateFrom(toIndex(9));
    assert.deepEqual(cut.current, createConfig([1, 2], [1]));
    assert.deepEqual(cut.previous, createConfig([1]));
    cut.truncateFrom(toIndex(6));
    assert.deepEqual(cut.current, createConfig([1]));
    assert.throws(() => cut.truncateFrom(toIndex(5)), {
      rule: 'configuration.base-never-truncated',
    });
  });

  it('keeps the configuration in effect at the new base after compaction', () => {
    const compacted = history();
    compacted.compact(toIndex(8));
    assert.deepEqual(compacted.at(toIndex(8)), createConfig([1, 2], [1]));
    compacted.compact(toIndex(9));
    assert.deepEqual(compacted.previous, createConfig([1, 2]));
  });
});
