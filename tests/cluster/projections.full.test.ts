// @covers services/indexes/projections
/** Tests the PostgreSQL projection tables with several nodes. One node populates them, and another picks up where it left off. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { call } from '../harness/users/accounts.ts';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../platform/postgres/embedded-postgres.ts';

type Json = Readonly<Record<string, unknown>>;

/** Long enough for the lease to expire and for another node to resume populating the tables. */
const TAKEN_OVER_MS = 60_000;

describe('PostgreSQL projections in a cluster', () => {
  let cluster: ClusterProcess;
  let database: pg.Client;
  let token = '';
  let sent = 0;

  before(async () => {
    cluster = await ClusterProcess.start({ PARLEY_PROJECTIONS: 'on' });
    const connection =
      findRunningPostgres(cluster.dataDir) ?? assert.fail('PostgreSQL does not run');
    database = new pg.Client({ ...connection, password: connection.password.reveal() });
    await database.connect();
    token = String((await post('/signup', 'ana'))['access_token']);
  });
  after(async () => {
    await database.end();
    await cluster.remove();
  });

  async function post(path: string, username: string): Promise<Json> {
    const body = { username, password: 'correct horse battery' };
    return (await call(cluster.url, 'POST', path, { body })).body;
  }

  /** Sends each message to a new user, so that many shards have data. */
  async function write(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      const { user_id: userId } = await post('/signup', `user${sent}`);
      const body = { receiver_id: userId, content: `message ${sent++}` };
      const answer = await call(cluster.url, 'POST', '/messages', { token, body });
      assert.equal(answer.status, 201, JSON.stringify(answer.body));
    }
  }

  async function isWhole(): Promise<boolean> {
    const { rows } = await database.query<Json>('select content from parley_tables.messages');
    assert.ok(rows.length <= sent, 'no row is there twice');
    return new Set(rows.map(({ content }) => content)).size === sent;
  }

  async function holder(): Promise<number> {
    const { rows } = await database.query<Json>('select holder from parley_tables.projection');
    return Number(/^node (\d+) /.exec(String(rows[0]?.['holder']))?.[1]);
  }

  it('another node takes over when one freezes, and the frozen node corrupts nothing when it resumes', async () => {
    await write(12);
    await waitFor(isWhole, 'all rows', { timeoutMs: TAKEN_OVER_MS });
    const first = await holder();
    const frozen = cluster.nodes.find(({ id }) => id === first) ?? assert.fail(`no node ${first}`);
    process.kill(frozen.pid, 'SIGSTOP');
    try {
      await waitFor(async () => (await holder()) !== first, 'another holder', {
        timeoutMs: TAKEN_OVER_MS,
      });
    } finally {
      process.kill(frozen.pid, 'SIGCONT');
    }
    const second = await holder();
    await write(12);
    await waitFor(isWhole, 'the new rows', { timeoutMs: TAKEN_OVER_MS });
    assert.equal(await holder(), second);
  });
});
