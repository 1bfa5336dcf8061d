import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import type { Row, Statement } from '../../../platform/database/database.ts';
import { DatabaseWatch } from './database-watch.ts';
import { KnownWrites } from './known-writes.ts';

/** Returns the statements that follow a write, if raising the node's counter returns `rows`. */
async function listStatements(nodeCount: number, rows: readonly Row[]): Promise<string[]> {
  const names = new Set<string>();
  const query = async ({ name }: Statement): Promise<readonly Row[]> => {
    names.add(name);
    return rows;
  };
  new DatabaseWatch({
    node: 1,
    membership: { nodes: Array.from({ length: nodeCount }, (_, i) => i + 1) },
    database: () => ({ query, shortSession: () => assert.fail() }),
    known: Object.assign(new KnownWrites(''), { save: () => Promise.resolve() }),
    log: NOOP_LOGGER,
  }).onWrite('users');
  await turn();
  return [...names];
}

describe('a write', () => {
  it('makes a node of a large cluster read all counters only if its own went back', async () => {
    const raised = [{ node: 1, counter: 1 }];
    assert.deepEqual(await listStatements(256, raised), ['counters_raise', 'counters_read']);
    assert.deepEqual(await listStatements(257, raised), ['counters_raise']);
    assert.deepEqual(await listStatements(257, []), ['counters_raise', 'counters_read']);
  });
});
