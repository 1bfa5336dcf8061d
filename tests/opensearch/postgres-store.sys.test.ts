import { after, before, describe } from 'mocha';
import { Database } from '../../platform/database/database.ts';
import { buildFilter } from '../../services/indexes/search/bloom-filter.ts';
import { SearchTables } from '../../services/indexes/search/search-tables.ts';
import { IdentityFixture } from '../system/identity-fixture.ts';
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
});
