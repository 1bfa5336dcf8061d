/** Runs `@parley/sdk/react-native` in this process, on real SQLite and real files. The other native modules are simulated. */
import assert from 'node:assert/strict';
import { createCipheriv, createDecipheriv, createHash, randomUUID } from 'node:crypto';
import { EventEmitter } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import type { Attachment, Conversation, MessageRow, OutgoingFile } from '@parley/sdk';
import type { FilePlace } from '@parley/sdk/media';
import * as native from '@parley/sdk/react-native';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { createFileSystem } from './node-file-system.ts';

export type PhoneOptions = Omit<native.NativeOptions, 'modules'>;

export const PASSWORD = 'correct horse 2026';

/** The functions of `expo-crypto` 58 that the SDK calls. Its sealed data is the nonce, the ciphertext and the tag. */
export function createExpoCrypto(onChunk: (bytes: number) => void) {
  type Aad = { additionalData: Uint8Array };
  type Sealed = { nonce: Uint8Array; bytes: Uint8Array; tagBytes: number };
  const getName = (key: Uint8Array) => `aes-${key.length * 8}-gcm` as 'aes-256-gcm';
  return {
    getRandomValues: crypto.getRandomValues.bind(crypto) as (bytes: Uint8Array) => Uint8Array,
    digest: async (_: 'SHA-256', bytes: Uint8Array) =>
      new Uint8Array(createHash('sha256').update(bytes).digest()).buffer,
    AESEncryptionKey: { import: async (key: Uint8Array) => key.slice() },
    AESSealedData: {
      fromParts: (nonce: Uint8Array, bytes: Uint8Array, tagBytes = 16) => ({
        nonce,
        bytes,
        tagBytes,
      }),
    },
    async aesEncryptAsync(
      this: void,
      plaintext: Uint8Array,
      key: Uint8Array,
      { nonce, additionalData }: Aad & { nonce: { bytes: Uint8Array } },
    ) {
      onChunk(plaintext.length);
      const cipher = createCipheriv(getName(key), key, nonce.bytes).setAAD(additionalData);
      const parts = [cipher.update(plaintext), cipher.final()];
      return {
        async ciphertext({ includeTag = false } = {}) {
          const { buffer, byteOffset, length } = Buffer.concat(
            includeTag ? [...parts, cipher.getAuthTag()] : parts,
          );
          return new Uint8Array(buffer, byteOffset, length);
        },
      };
    },
    async aesDecryptAsync(
      this: void,
      { nonce, bytes, tagBytes }: Sealed,
      key: Uint8Array,
      options: Aad,
    ) {
      const decipher = createDecipheriv(getName(key), key, nonce).setAAD(options.additionalData);
      const plaintext = decipher
        .setAuthTag(bytes.subarray(-tagBytes))
        .update(bytes.subarray(0, -tagBytes));
      decipher.final();
      onChunk(plaintext.length);
      return new Uint8Array(plaintext.buffer, plaintext.byteOffset, plaintext.length);
    },
  };
}

export class NodePhone {
  readonly folder = mkdtempSync(join(tmpdir(), 'parley-phone-'));
  readonly fileSystem = createFileSystem(this.folder);
  readonly username = `phone_${randomUUID().slice(0, 8)}`;
  readonly secrets = new Map<string, string>();
  readonly excludedFromBackup = new Set<string>();
  /** The sizes that `expo-crypto` has encrypted or decrypted. */
  readonly nativeChunks: number[] = [];
  /** Reading these secure items fails. */
  unreadable: RegExp | undefined;
  /** Inserting the SQLite rows with these keys fails. */
  unwritable: RegExp | undefined;
  hasBackgroundTask = false;
  hasHttpDiskCache = true;
  /** The space that iOS frees on demand, and that Expo does not report. */
  purgeableBytes = 0;
  account!: native.PasswordAccount;
  #session: native.NativeSession | undefined;
  readonly #events = new EventEmitter();
  readonly #databases = new Set<DatabaseSync>();
  readonly #appState = {
    currentState: 'active',
    addEventListener: (name: string, listener: () => void) => this.#listen(name, listener),
  };

  get session(): native.NativeSession {
    return this.#session ?? assert.fail('the app has no session');
  }

  get files(): native.NativeFiles {
    return this.session.files ?? assert.fail('the app has no files option');
  }

  get userId(): string {
    return this.session.client.me.get().userId;
  }

  /** Stops the running app first. */
  async launch(options: PhoneOptions = {}): Promise<this> {
    await this.quit();
    const files = native.expoFiles(this.fileSystem);
    const modules = this.#createModules();
    this.account = new native.PasswordAccount({ deviceName: 'Phone', modules, files, ...options });
    this.#session = (await this.account.load()).session;
    return this;
  }

  async signIn(url: string, method: 'signUp' | 'logIn' = 'signUp'): Promise<this> {
    const auth = await this.account.chooseServer(url);
    await auth[method]({ username: this.username, password: PASSWORD });
    this.#session = (await this.account.load()).session;
    return this.waitForPhase('live');
  }

  async quit(): Promise<void> {
    await this.#session?.client.stop();
    this.#session = undefined;
    this.#events.removeAllListeners();
  }

  async remove(): Promise<void> {
    await this.quit();
    for (const database of this.#databases) if (database.isOpen) database.close();
    rmSync(this.folder, { recursive: true });
  }

  setAppState(state: 'active' | 'background'): void {
    this.#appState.currentState = state;
    this.#events.emit('change');
  }

  /** Skips the reconnect delay. */
  reportNetwork(): void {
    this.#events.emit('network', { type: randomUUID(), isConnected: true });
  }

  async waitForPhase(phase: string): Promise<this> {
    await waitFor(() => this.session.client.connection.get().phase === phase, `the phase ${phase}`);
    return this;
  }

  /** Attaches the bytes as a picker would supply them, and then deletes the picker's file. */
  async attach(bytes: Uint8Array, details: Partial<native.LocalFile> = {}): Promise<OutgoingFile> {
    const path = join(this.folder, 'picked');
    writeFileSync(path, bytes);
    const file = { uri: pathToFileURL(path).href, mimeType: 'application/pdf', ...details };
    return this.files.attach(file).finally(() => rmSync(path));
  }

  async download(attachment: Attachment, place: FilePlace): Promise<Buffer> {
    return readFileSync(new URL(await this.files.open(attachment, place)));
  }

  /** Returns the paths of the files in `Documents` or `Caches`. */
  listFiles(folder: 'Documents' | 'Caches' | '.'): string[] {
    return readdirSync(join(this.folder, folder), { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map(({ parentPath, name }) => join(parentPath, name));
  }

  /** Searches every file, including SQLite's journals. */
  hasOnDisk(text: string | Buffer): boolean {
    return this.listFiles('.').some((path) => readFileSync(path).includes(text));
  }

  #listen(name: string, listener: (event: never) => void): { remove(): void } {
    this.#events.on(name, listener as () => void);
    return { remove: () => void this.#events.off(name, listener as () => void) };
  }

  #createModules(): native.NativeModules {
    const { secrets } = this;
    return {
      AppState: this.#appState,
      Platform: { OS: 'ios' },
      Crypto: createExpoCrypto((bytes) => this.nativeChunks.push(bytes)),
      Network: { addNetworkStateListener: (listener) => this.#listen('network', listener) },
      SecureStore: {
        AFTER_FIRST_UNLOCK_THIS_DEVICE_ONLY: 0,
        getItemAsync: async (key) => {
          if (this.unreadable?.test(key)) throw new Error('User interaction is not allowed.');
          return secrets.get(key) ?? null;
        },
        async setItemAsync(key, value) {
          assert.match(key, /^[\w.-]+$/);
          secrets.set(key, value);
        },
        deleteItemAsync: async (key) => void secrets.delete(key),
      },
      SQLite: {
        openDatabaseAsync: async (name) => {
          const databasePath = join(this.folder, name);
          const database = new DatabaseSync(databasePath);
          this.#databases.add(database);
          return {
            databasePath,
            execAsync: async (sql) => database.exec(sql),
            getAllAsync: async (sql, values) => {
              if (/^(insert|replace)/i.test(sql) && this.unwritable?.test(String(values[0])))
                throw new Error('database or disk is full');
              return database.prepare(sql).all(...values);
            },
            closeAsync: async () => database.close(),
          };
        },
      },
      ParleyDevice: {
        beginBackgroundTask: () => void (this.hasBackgroundTask = true),
        endBackgroundTask: () => void (this.hasBackgroundTask = false),
        excludeFromBackup: (path) => void this.excludedFromBackup.add(path),
        disableHttpDiskCache: () => void (this.hasHttpDiskCache = false),
        getAvailableDiskSpace: () => this.fileSystem.disk.freeBytes + this.purgeableBytes,
      },
    };
  }
}

export interface FoundRow {
  readonly row: MessageRow;
  readonly file: Attachment;
  readonly place: FilePlace;
}

/** Waits for a sent message with this text, or with a file of this name. `file` is its first attachment. */
export async function findRow(chat: Conversation, text: string): Promise<FoundRow> {
  const timeline = chat.timeline('latest');
  const find = (): MessageRow | undefined =>
    timeline
      .get()
      .rows.filter((row) => row.is === 'message')
      .find(
        ({ sequence, content }) =>
          sequence && [content?.text?.body, content?.attachments?.[0]?.name].includes(text),
      );
  await waitFor(() => find() !== undefined, `the message "${text}"`, { timeoutMs: 60_000 });
  const row = find() ?? assert.fail();
  timeline.close();
  const place = { conversationId: chat.id, sequence: row.sequence ?? 0 };
  return { row, place, file: row.content?.attachments?.[0] ?? { mediaId: '' } };
}

/** Like Hermes, has no WebCrypto and no `Intl.Segmenter`, and its `Blob` cannot hold bytes. Returns an undo function. */
export function imitateHermes(): () => void {
  const [blob, segmenter] = [Blob, Intl.Segmenter];
  Object.defineProperty(crypto, 'subtle', { value: undefined, configurable: true });
  Reflect.deleteProperty(Intl, 'Segmenter');
  Object.assign(globalThis, {
    Blob: function ReactNativeBlob() {
      throw new Error("Creating blobs from 'ArrayBuffer' and 'ArrayBufferView' are not supported");
    },
  });
  return () => {
    Reflect.deleteProperty(crypto, 'subtle');
    Object.assign(Intl, { Segmenter: segmenter });
    Object.assign(globalThis, { Blob: blob });
  };
}
