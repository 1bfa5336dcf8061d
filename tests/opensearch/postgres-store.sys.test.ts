import { after, before, describe } from 'mocha';
import { Database } from '../../platform/database/database.ts';
import { buildFilter } from '../../services/indexes/search/bloom-filter.ts';
import { SearchTables } from '../../services/indexes/search/search-tables.ts';
import { IdentityFixture } from '../system/identity-fixture.ts';
import { IndexedConversation, testIndexStore } from './index-store-contract.ts';

describe('the index store in PostgreSQL', () => {
  const fixture = new IdentityFixture();
  let store: SearchTables;
  before(async () => {
    await fixture.start();
    store = new SearchTables(new Database({ target: await fixture.createDatabase(), poolMax: 1 }));
    await store.prepare();
  });
  after(async () => {
    await store.stop();
    await fixture.stop();
  });

  testIndexStore(
    () => new IndexedConversation({ store, encode: buildFilter, refresh: () => Promise.resolve() }),
  );
});
