import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { UNCHANGED_BUILT_IN, type ApplicationRow } from './application-table.ts';
import { NodeDirectory } from './node-directory.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';

function toRow(id: number, changeTimeMs: number, isDeleted = false): ApplicationRow {
  return { application: { ...UNCHANGED_BUILT_IN, id, name: 'shop' }, changeTimeMs, isDeleted };
}

async function open(...rows: ApplicationRow[]) {
  const directory = new NodeDirectory();
  const state = { rows, reads: 0, isDown: false, isDue: (changeMs: number) => changeMs < 0 };
  await directory.open({
    listChanges: async (afterMs) => {
      state.reads++;
      if (state.isDown) throw new Error('down');
      return state.rows.filter(({ changeTimeMs }) => changeTimeMs > afterMs);
    },
  });
  directory
    .createRefreshJob(
      {
        whenTime: (_, isDue) => {
          state.isDue = isDue;
          return () => ({ cancel: () => undefined });
        },
      },
      { timers: new VirtualTime(), log: NOOP_LOGGER },
    )
    .start();
  return { directory, state };
}

describe("a node's application directory", () => {
  it('treats the built-in application as tightened while its state is unknown', async () => {
    assert.equal(new NodeDirectory().get(0)?.isConfined, true);
    assert.equal((await open()).directory.get(0)?.isConfined, false);
  });

  it('finds a new application with one query for all callers', async () => {
    const { directory, state } = await open();
    state.rows.push(toRow(7, 1));
    const found = await Promise.all([directory.find(7), directory.find('shop')]);
    assert.deepEqual([...found.map((one) => one?.id), state.reads], [7, 7, 2]);
    assert.deepEqual([state.isDue(1), state.isDue(2)], [false, true]);
  });

  it('keeps a reused name if the deleted application changed last', async () => {
    const { directory, state } = await open(toRow(7, 1));
    state.rows = [toRow(8, 3), toRow(7, 4, true)];
    await directory.refresh();
    assert.deepEqual([directory.get(7), (await directory.find('shop'))?.id], [undefined, 8]);
  });

  it('outlasts an outage, and drops the changes that a failover lost', async () => {
    const { directory, state } = await open(toRow(7, 5));
    state.isDown = true;
    await assert.rejects(directory.refresh(), /down/);
    assert.equal((await directory.find(7))?.id, 7);
    Object.assign(state, { isDown: false, rows: [toRow(8, 6)] });
    await directory.refresh();
    assert.deepEqual(
      directory.list().map(({ id }) => id),
      [0, 8],
    );
  });

  it('uses the saved state of the built-in application until it has read the table', () => {
    for (const isConfined of [false, true]) {
      const directory = new NodeDirectory();
      directory.restore([{ ...UNCHANGED_BUILT_IN, isConfined }]);
      assert.equal(directory.get(0)?.isConfined, isConfined);
    }
  });
});
