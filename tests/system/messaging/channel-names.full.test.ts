// @covers services/team/channels/channel-authority
/** Tests the reservations of channel names against PostgreSQL. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import {
  EmbeddedPostgres,
  formatPostgresUrl,
} from '../../../platform/postgres/embedded-postgres.ts';
import { Database } from '../../../platform/database/database.ts';
import { migrate } from '../../../platform/database/migrate.ts';
import { MIGRATIONS } from '../../../platform/database/shared-schema.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { ChannelAuthority } from '../../../services/team/channels/channel-authority.ts';

describe('the reservation of a channel name', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'parley-names-'));
  const postgres = new EmbeddedPostgres({ dataDir });
  let database: Database;

  before(async () => {
    database = new Database({
      target: { url: formatPostgresUrl(await postgres.start()) },
      poolMax: 2,
    });
    await migrate(database, MIGRATIONS);
  });
  after(async () => {
    await database.stop();
    await postgres.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });

  it('outlives a crash only until it expires, and does not block a retry', async () => {
    const names = new ChannelAuthority({
      database,
      broker: { findChannels: async () => [] },
      shards: 1,
      audit: { record: async () => '' },
      hashKey: new Uint8Array(32),
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
    });
    const crashed = { conversationId: 'cnv_a', name: 'ops' };
    const other = { conversationId: 'cnv_b', name: 'OPS' };
    await names.reserveName(crashed);
    await names.releaseName(await names.reserveName(crashed));
    await assert.rejects(names.reserveName(other), { reason: 'OVERLOADED' });
    const text = `update channel_name_claims set expires_at = expires_at - interval '61 seconds'`;
    await database.query({ name: 'pass_a_minute', text }, []);
    await names.releaseName(await names.reserveName(other));
    assert.deepEqual(
      await database.query({ name: 'all', text: 'table channel_name_claims' }, []),
      [],
    );
  });
});
