import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { chooseEpoch } from './recovery-epoch.ts';

type Options = Parameters<typeof chooseEpoch>[0];

const NOW_S = 1_800_000_000;
const SURVIVOR: Options = {
  old: NOW_S - 1_000_000,
  given: undefined,
  nowMs: NOW_S * 1000,
  isShared: true,
  isBegun: false,
  beginners: [3, 4, 5, 3],
  mapVersion: 7,
};

function choose(more: Partial<Options>): number {
  return chooseEpoch({ ...SURVIVOR, ...more });
}

function getProposal(more: Partial<Options> = {}): string {
  try {
    return assert.fail(`epoch ${choose(more)} was accepted`);
  } catch (error) {
    return /add --epoch (\d+) here/.exec(String(error))?.[1] ?? assert.fail(String(error));
  }
}

describe('the epoch of a recovery', () => {
  it('is the current time for a single node, and always follows the old epoch', () => {
    assert.equal(choose({ isShared: false }), NOW_S);
    assert.equal(choose({ isShared: false, old: NOW_S + 5 }), NOW_S + 6);
  });

  it('is the same on survivors that assign the shards alike, whatever their clocks and map versions', () => {
    const given = getProposal();
    assert.equal(choose({ given }), NOW_S);
    assert.equal(choose({ given, nowMs: (NOW_S + 600) * 1000, mapVersion: 8 }), NOW_S);
    assert.equal(choose({ given, mapVersion: undefined }), NOW_S);
  });

  it('is rejected by a survivor that assigns any shard differently, without another proposal', () => {
    const given = getProposal();
    const others: readonly Partial<Options>[] = [
      { beginners: [3, 4, 5, 4], mapVersion: 8 },
      { beginners: [4, 3, 5, 3], mapVersion: undefined },
      { beginners: [4, 4, 4, 4], isShared: false },
      { beginners: [3, 4, 5, 4], old: NOW_S, isBegun: true },
    ];
    for (const other of others)
      assert.throws(
        () => choose({ given, ...other }),
        ({ message }: Error) =>
          /assigns the shards differently/.test(message) && !/\d{10}/.test(message),
      );
  });

  it('is accepted without a checksum only if the survivor has no cluster map', () => {
    const given = String(NOW_S - 60);
    assert.equal(choose({ given, mapVersion: undefined }), NOW_S - 60);
    assert.equal(choose({ given: getProposal({ given }) }), NOW_S - 60);
  });

  it('is proposed with the map version, and again if the given one is mistyped or stale', () => {
    assert.throws(() => choose({}), /This node has cluster map version 7/);
    const given = getProposal();
    assert.equal(getProposal({ given: given.slice(1) }), given);
    assert.throws(() => choose({ given: given.slice(0, -1) }), /check the value/);
    assert.notEqual(getProposal({ given, nowMs: (NOW_S + 2 * 86_400) * 1000 }), given);
  });

  it('can be repeated after an interruption, but not after it has started', () => {
    const again = { given: getProposal(), old: NOW_S };
    assert.equal(choose({ ...again, isBegun: true }), NOW_S);
    assert.throws(() => choose({ ...again, beginners: [1] }), /already started epoch 1800000000/);
  });
});
