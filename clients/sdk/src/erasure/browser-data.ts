/**
 * Tracks and removes the data that `connectUser` stores in a browser, without a client. The small script of
 * `<parley-chat>` includes this file, so it uses IndexedDB directly.
 */
import type { UserId } from '../protocol/contract.ts';
import type { SessionRef, WipeScope } from './check-session.ts';
import { deletePhotoCache } from '../media/photo-cache.ts';

const USER_PREFIX = 'parley-user:';
/** Names both the event for this page and the localStorage item whose change notifies the other tabs. */
export const SIGN_OUT = 'parley-sign-out';

/**
 * Signs out every client that `connectUser` started in this browser, and deletes all their users' messages, drafts and
 * keys. It needs neither a client nor a network. Rejects if stored data could not be deleted.
 */
export async function signOutBrowser(): Promise<void> {
  const users = new Set(listSessions().map(({ userId }) => userId));
  withStorage((storage) => {
    for (const userId of users) storage.removeItem(USER_PREFIX + userId);
    storage.setItem(SIGN_OUT, String(Math.random()));
  });
  const signOuts: Promise<void>[] = [];
  dispatchEvent(new CustomEvent(SIGN_OUT, { detail: signOuts }));
  await Promise.allSettled(signOuts);
  // Earlier versions did not record their users.
  for (const name of await listDatabases()) {
    const userId = /^parley-app-(usr_\w+)\./.exec(name)?.[1];
    if (userId !== undefined) users.add(userId);
  }
  await Promise.all([...users].map((userId) => wipeUser(userId, 'all')));
}

/** Returns a value that changes with every call to `signOutBrowser`. */
export function readSignOutMarker(): unknown {
  return withStorage((storage) => storage.getItem(SIGN_OUT));
}

export function recordSession(session: SessionRef): void {
  withStorage((storage) => storage.setItem(USER_PREFIX + session.userId, JSON.stringify(session)));
}

export function forgetSession(userId: UserId): void {
  withStorage((storage) => storage.removeItem(USER_PREFIX + userId));
}

export function findSession(userId: UserId): SessionRef | undefined {
  return withStorage(
    (storage) =>
      (JSON.parse(storage.getItem(USER_PREFIX + userId) ?? 'null') as SessionRef | null) ??
      undefined,
  );
}

export function listSessions(): SessionRef[] {
  return (withStorage(Object.keys) ?? [])
    .filter((key) => key.startsWith(USER_PREFIX))
    .flatMap((key) => findSession(key.slice(USER_PREFIX.length)) ?? []);
}

export async function wipeUser(userId: UserId, scope: WipeScope): Promise<void> {
  const names = [
    `${userId}.cache`,
    ...(scope === 'all' ? [`${userId}.own`, `files-${userId}`] : []),
  ];
  await Promise.all([
    deletePhotoCache(),
    ...names.map((name) => clearDatabase(`parley-app-${name}`)),
  ]);
}

/** A frozen tab would block the deletion of the database. Raising the fence rejects that tab's later writes. */
function clearDatabase(name: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const fail = (cause: unknown): void =>
      reject(
        new Error(`could not clear ${name}: clear this site's data in the browser`, { cause }),
      );
    const request = indexedDB.open(name);
    request.addEventListener('upgradeneeded', () => {
      // The database does not exist, and must not be created without its tables.
      resolve();
      request.transaction?.abort();
    });
    request.addEventListener('error', (event) => {
      event.preventDefault();
      fail(request.error);
    });
    request.addEventListener('success', () => {
      const tables = [...request.result.objectStoreNames];
      const transaction = request.result.transaction(tables, 'readwrite');
      for (const table of tables.map((each) => transaction.objectStore(each))) {
        const fence = table.get(['fence']);
        table.clear();
        fence.addEventListener('success', () => {
          if (typeof fence.result === 'number') table.put(fence.result + 1, ['fence']);
        });
      }
      transaction.addEventListener('complete', () => resolve());
      transaction.addEventListener('abort', () => fail(transaction.error));
      request.result.close();
    });
  });
}

async function listDatabases(): Promise<string[]> {
  try {
    return (await indexedDB.databases()).map(({ name = '' }) => name);
  } catch {
    // The browser blocks storage, or cannot list its databases.
    return [];
  }
}

/** Returns undefined if the browser blocks storage. */
function withStorage<T>(use: (storage: Storage) => T): T | undefined {
  try {
    return use(localStorage);
  } catch {
    return undefined;
  }
}
