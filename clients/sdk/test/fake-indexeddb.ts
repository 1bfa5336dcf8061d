/** Provides IndexedDB to one suite. The SDK stores keys differently where it exists, so other suites must not see it. */
import 'fake-indexeddb/auto';
import { IDBFactory } from 'fake-indexeddb';
import { after, before } from 'mocha';

removeIndexedDb();

export function useIndexedDb(): void {
  before(() => void Object.assign(globalThis, { indexedDB: new IDBFactory() }));
  after(removeIndexedDb);
}

function removeIndexedDb(): void {
  Object.assign(globalThis, { indexedDB: undefined });
}
