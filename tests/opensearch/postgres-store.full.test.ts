// @covers services/indexes/search
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { Database } from '../../platform/database/database.ts';
import { buildFilter } from '../../services/indexes/search/bloom-filter.ts';
import { SearchTables } from '../../services/indexes/search/search-tables.ts';
import { IdentityFixture } from '../system/accounts/identity-fixture.ts';
import { IndexedConversation, testIndexStore } from './index-store-contract.ts';
import { migrate } from '../../platform/database/migrate.ts';
import { MIGRATIONS, SCHEMA } from '../../services/indexes/search/search-schema.ts';

describe('the index store in PostgreSQL', () => {
  const fixture = new IdentityFixture();
  let database: Database;
  let store: SearchTables;
  before(async () => {
    await fixture.start();
    database = new Database({ target: await fixture.createDatabase(), poolMax: 1 });
    await migrate(database, MIGRATIONS, undefined, SCHEMA);
    store = new SearchTables(database);
  });
  after(async () => {
    await database.stop();
    await fixture.stop();
  });

  testIndexStore(
    () => new IndexedConversation({ store, encode: buildFilter, refresh: () => Promise.resolve() }),
  );

  it('returns the newest parts of a wide search, whichever pages it samples', async () => {
    const conversation = randomBytes(16);
    // Each part fills a page and matches every query. Pairs of parts have the same time.
    const filter = new Uint8Array(5000).fill(255);
    const parts = Array.from({ length: 200 }, (_, block) => {
      const [first, timeMs] = [block * 64 + 1, 1001 * (block >> 1)];
      return {
        conversation,
        block,
        first,
        last: first,
        firstTimeMs: timeMs,
        lastTimeMs: timeMs,
        filter,
      };
    });
    const progress = { conversation, epoch: 1, through: 1e6, changesThrough: 0, fragments: 0 };
    await store.put({ parts, through: [progress], stale: [], continued: [] });
    const conversations = Buffer.concat([randomBytes(16 * 40), conversation]);
    // With a limit this small, about one estimate in six is too recent.
    const scope = { conversations, fromTimeMs: 0, before: undefined, limit: 11 };
    for (let untilTimeMs = 1000; untilTimeMs <= 100_000; untilTimeMs += 1000) {
      const found = await store.find([[[1]]], { ...scope, untilTimeMs });
      const expected = parts.filter(({ firstTimeMs }) => firstTimeMs <= untilTimeMs).reverse();
      assert.deepEqual(
        found.map(({ first }) => first),
        expected.slice(0, scope.limit).map(({ first }) => first),
      );
    }
  });
});
