import type { StorePort } from '../src/storage/store-port.ts';

/** Returns a store's methods as standalone functions, so that a test can override some of them. */
export function bindMethods(store: StorePort): StorePort {
  return {
    open: () => store.open(),
    close: () => store.close(),
    fallBack: (memory, fence) => store.fallBack?.(memory, fence) ?? memory,
    claim: () => store.claim(),
    wipe: (database) => store.wipe(database),
    readOwn: (table, range) => store.readOwn(table, range),
    readCache: (table, range) => store.readCache(table, range),
    writeOwn: (puts, fence) => store.writeOwn(puts, fence),
    writeCache: (puts, fence) => store.writeCache(puts, fence),
  };
}
