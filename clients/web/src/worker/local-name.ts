/**
 * Looks up a conversation's name on this device. For an encrypted conversation, the server does not send the name to
 * the push provider, and may not even know it.
 */
interface Conversation {
  readonly resource: {
    readonly name?: string;
    readonly peerUserId?: string;
    readonly encryption?: string;
  };
}
interface LocalName {
  readonly name: string | undefined;
  readonly isEncrypted: boolean;
}
interface User {
  readonly displayName?: string;
  readonly username?: string;
}

/** Matches the SDK's database names (storage/indexeddb.ts). There is one for each account signed in on this device. */
const CACHE = /^parley-usr_\w+\.cache$/;

/** Returns undefined if the conversation is not known on this device. */
export async function findLocalName(conversationId: string): Promise<LocalName | undefined> {
  for (const { name = '' } of await indexedDB.databases()) {
    if (!CACHE.test(name)) continue;
    const opened = await toPromise(indexedDB.open(name));
    try {
      const found = await readName(opened, conversationId);
      if (found !== undefined) return found;
    } finally {
      opened.close();
    }
  }
  return undefined;
}

async function readName(cache: IDBDatabase, id: string): Promise<LocalName | undefined> {
  const read = cache.transaction(['conversations', 'users'], 'readonly');
  const get = <T>(table: string, key: string): Promise<T | undefined> =>
    toPromise(read.objectStore(table).get([key]) as IDBRequest<T | undefined>);
  const resource = (await get<Conversation>('conversations', id))?.resource;
  if (resource === undefined) return undefined;
  const { name, peerUserId } = resource;
  const isEncrypted = resource.encryption === 'mls';
  if (peerUserId === undefined) return { name: name || undefined, isEncrypted };
  const { displayName, username } = (await get<User>('users', peerUserId)) ?? {};
  return { name: displayName || username || undefined, isEncrypted };
}

function toPromise<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error ?? new Error('the device’s data cannot be read'));
  });
}
