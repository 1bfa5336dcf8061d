/** Reads everything that a page's origin has stored. */
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';

/** Returns one line for each IndexedDB value, localStorage item and Cache Storage URL. */
export function dumpStorage(page: Page): Promise<string> {
  return page.evaluate(async () => {
    const done = <T>(request: IDBRequest<T>): Promise<T> =>
      new Promise((resolve) => request.addEventListener('success', () => resolve(request.result)));
    const values: unknown[] = Object.entries(localStorage);
    for (const { name = '' } of await indexedDB.databases()) {
      const database = await done(indexedDB.open(name));
      for (const table of database.objectStoreNames) {
        const rows: unknown[] = await done(database.transaction(table).objectStore(table).getAll());
        values.push(...rows.map((row) => [table, row]));
      }
      database.close();
    }
    for (const name of await caches.keys())
      for (const { url } of await (await caches.open(name)).keys()) values.push(url);
    return values.map((value) => JSON.stringify(value)).join('\n');
  });
}

export async function waitForStored(page: Page, ...texts: string[]): Promise<void> {
  for (const text of texts)
    await waitFor(async () => (await dumpStorage(page)).includes(text), `"${text}" to be stored`);
}

export async function waitForRemoval(page: Page, pattern: RegExp): Promise<void> {
  let left: string[] = [];
  const isRemoved = async (): Promise<boolean> => {
    left = (await dumpStorage(page)).split('\n').filter((line) => pattern.test(line));
    return left.length === 0;
  };
  await waitFor(isRemoved, () => `the removal of ${left.join('\n')}`);
}
