import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isCheckRound } from './backup-coordinator.ts';

describe('backup schedule checks in a cluster', () => {
  it('run on at most eight nodes per round, and on every node in turn', () => {
    for (const length of [1, 8, 9, 128]) {
      const nodes = Array.from({ length }, (_, i) => 2 * i + 1);
      const rounds = Array.from({ length: Math.ceil(length / 8) }, (_, round) =>
        nodes.filter((node) => isCheckRound(nodes, node, round)),
      );
      assert.ok(rounds.every((checking) => checking.length > 0 && checking.length <= 8));
      assert.equal(new Set(rounds.flat()).size, length);
    }
  });
});
