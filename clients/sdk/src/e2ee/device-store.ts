/**
 * Local storage for encryption state. The data is encrypted with the client's wrapping key if it has one, and otherwise
 * with a non-extractable key in a separate IndexedDB database. Without either, it is stored unencrypted.
 */
import { openDB } from 'idb';
import { fromBase64, concatBytes, toBase64 } from '../media/bytes.ts';
import type { E2eeClient } from './e2ee-interface.ts';
import type { Bytes } from './suite.ts';

export type DeviceStoreKey = readonly [kind: string, ...of: string[]];

const TABLE = 'keys';
const KEY = 'device';
const NONCE_BYTES = 12;
const ALGORITHM = 'AES-GCM';

interface EncryptedValue {
  readonly sealed: string;
}

interface StorageClient extends Pick<E2eeClient, 'me' | 'read' | 'write'> {
  /** Returns an AES-GCM key that the platform stores apart from the data. */
  loadWrappingKey?(): Promise<CryptoKey>;
}

export class DeviceStore {
  readonly #client: StorageClient;
  #key: Promise<CryptoKey | undefined> | undefined;

  constructor(client: StorageClient) {
    this.#client = client;
  }

  /** Returns undefined if the value does not exist or its encryption key has been lost by the platform. */
  async read<T>(...key: DeviceStoreKey): Promise<T | undefined> {
    const name = formatKey(key);
    const found = await this.#client.read(['e2ee', ...key]);
    const kept = found.find((each) => formatKey(each.key.slice(1)) === name)?.value;
    return kept === undefined ? undefined : ((await this.#decrypt(name, kept)) as T | undefined);
  }

  /** Returns all stored values of the given kind, indexed by the remainder of the storage key. */
  async all<T>(kind: string): Promise<Map<string, T>> {
    const found = await this.#client.read(['e2ee', kind]);
    const opened = found.map(async ({ key, value }): Promise<[string, unknown]> => {
      return [String(key[2]), await this.#decrypt(formatKey(key.slice(1)), value)];
    });
    const all = await Promise.all(opened);
    return new Map(all.filter(([, value]) => value !== undefined) as [string, T][]);
  }

  /** Writes all entries in one transaction. An undefined value deletes the entry. */
  async write(...entries: (readonly [key: DeviceStoreKey, value: unknown])[]): Promise<void> {
    const puts = entries.map(async ([key, value]) => ({
      table: 'meta' as const,
      key: ['e2ee', ...key],
      ...(value === undefined ? {} : { value: await this.#encrypt(formatKey(key), value) }),
    }));
    await this.#client.write(await Promise.all(puts));
  }

  async #encrypt(name: string, value: unknown): Promise<unknown> {
    const key = await this.#getKey();
    if (key === undefined) return value;
    const iv = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
    const additionalData = new TextEncoder().encode(name);
    const open = new TextEncoder().encode(JSON.stringify(value));
    const sealed = await crypto.subtle.encrypt({ name: ALGORITHM, iv, additionalData }, key, open);
    return { sealed: toBase64(concatBytes([iv, new Uint8Array(sealed)])) } satisfies EncryptedValue;
  }

  async #decrypt(name: string, kept: unknown): Promise<unknown> {
    const key = await this.#getKey();
    if (key === undefined) return kept;
    const bytes: Bytes = fromBase64((kept as EncryptedValue).sealed);
    const iv = bytes.subarray(0, NONCE_BYTES);
    const additionalData = new TextEncoder().encode(name);
    const open = crypto.subtle
      .decrypt({ name: ALGORITHM, iv, additionalData }, key, bytes.subarray(NONCE_BYTES))
      .then((text): unknown => JSON.parse(new TextDecoder().decode(text)));
    return open.catch(() => undefined);
  }

  #getKey(): Promise<CryptoKey | undefined> {
    this.#key ??= this.#client.loadWrappingKey?.() ?? loadKey(`parley-e2ee-${this.#client.me()}`);
    return this.#key;
  }
}

async function loadKey(database: string): Promise<CryptoKey | undefined> {
  if ((globalThis as { indexedDB?: unknown }).indexedDB === undefined) return undefined;
  const opened = await openDB(database, 1, {
    upgrade: (fresh) => void fresh.createObjectStore(TABLE),
  });
  const made = await crypto.subtle.generateKey({ name: ALGORITHM, length: 256 }, false, [
    'encrypt',
    'decrypt',
  ]);
  // Use a single transaction so that two instances starting at the same time cannot both create the key.
  const change = opened.transaction(TABLE, 'readwrite');
  const held = (await change.store.get(KEY)) as CryptoKey | undefined;
  if (held === undefined) await change.store.put(made, KEY);
  await change.done;
  opened.close();
  return held ?? made;
}

function formatKey(key: readonly (string | number)[]): string {
  return key.join('/');
}
