import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, describe, it } from 'mocha';
import { Database, type Row } from '../database/database.ts';
import { JOB_LEASES } from '../database/migrations/0085-job-leases.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../postgres/embedded-postgres.ts';
import { endAbandonedLeases, recordLeases, setLeaseHolder } from './lease-records.ts';
import { LeaseLostError } from './lease.ts';
import { createTableQueue, type RowLease } from './table-queue.ts';

const HOUR_MS = 3_600_000;

describe('the leases of a node that restarts', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'parley-leases-'));
  const postgres = new EmbeddedPostgres({ dataDir });
  let database: Database;
  const run = (text: string): Promise<readonly Row[]> =>
    database.session((session) => session.run(text));
  const restart = (node: string): Promise<void> => {
    setLeaseHolder(node);
    return endAbandonedLeases(database, new Map([['items', {}]]));
  };

  before(async () => {
    const url = formatPostgresUrl(await postgres.start());
    database = new Database({ target: { url }, poolMax: 2 });
    await run(
      `${JOB_LEASES.sql} create table items (id integer primary key, leased_at timestamptz)`,
    );
  });
  beforeEach(() =>
    run(`delete from job_leases; delete from items;
      insert into items select n, now() - interval '2 hours' from generate_series(1, 3) n`),
  );
  after(async () => {
    setLeaseHolder(undefined);
    await database.stop();
    await postgres.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });

  for (const isStartTime of [false, true])
    describe(`with a column that stores the ${isStartTime ? 'start' : 'end'} time`, () => {
      const isDue = `leased_at <= now() - interval '${isStartTime ? HOUR_MS : 0} ms'`;
      const lease = { column: 'leased_at', durationMs: HOUR_MS, isStartTime };
      const table = { table: 'items', key: ['id'], isDue, isPending: 'true', orderBy: 'id' };
      const claim = async (id: number): Promise<RowLease> => {
        const queue = createTableQueue(
          database,
          { ...table, lease, columns: 'id' },
          (_, own) => own,
        );
        return (await queue.claim(String(id)))?.item ?? assert.fail(`item ${id} is not due`);
      };
      const listDue = async (): Promise<unknown[]> =>
        (await run(`select id from items where ${isDue} order by id`)).map(({ id }) => id);

      it("end at once, also after a renewal, while another node's lease stays", async () => {
        await restart('node 2');
        const other = await claim(3);
        await restart('node 1');
        const first = await claim(1);
        await (await claim(2)).renew();
        assert.deepEqual(await listDue(), []);
        await restart('node 1');
        assert.deepEqual(await listDue(), [1, 2]);
        await assert.rejects(first.update('id = id'), LeaseLostError);
        await other.renew();
      });

      it('stay if the running process holds them, as when it opens the database again', async () => {
        await restart('node 1');
        await claim(1);
        await endAbandonedLeases(database, new Map([['items', {}]]));
        assert.deepEqual(await listDue(), [2, 3]);
      });

      it('do not affect an item that was postponed, or that another node has taken over', async () => {
        await restart('node 1');
        await (await claim(1)).release(`leased_at = now() + interval '1 minute'`);
        await claim(2);
        await run(`update items set leased_at = now() - interval '2 hours' where id = 2`);
        await restart('node 2');
        await claim(2);
        await restart('node 1');
        assert.deepEqual(await listDue(), [3]);
      });
    });

  const grant = (id: number, time: string): Promise<unknown> =>
    run(
      recordLeases(
        `update items set leased_at = '${time}' where id = ${id} returning leased_at as lease_time`,
        {
          table: 'items',
          column: 'leased_at',
          durationMs: HOUR_MS,
        },
      ),
    );

  it("stay if another node's lease has the same time", async () => {
    for (const id of [1, 2]) await restart(`node ${id}`).then(() => grant(id, '2999-01-01Z'));
    for (const id of [1, 2]) await restart(`node ${id}`);
    assert.equal((await run(`select from items where leased_at = '2999-01-01Z'`)).length, 2);
  });

  it('leave no records behind once they have expired', async () => {
    await restart('node 1');
    for (const year of [2001, 2002, 2003, 2999]) await grant(1, `${year}-01-01Z`);
    assert.equal((await run('select from job_leases')).length, 1);
  });
});
