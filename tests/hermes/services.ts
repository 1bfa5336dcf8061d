/** The network and the storage of a phone, which the code in `device/` calls. Bytes travel as Base64. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { createFileSystem } from '../system/react-native/node-file-system.ts';

export interface Document {
  readonly uri: string;
  readonly name: string;
  readonly mimeType: string;
}

interface Response {
  readonly status: number;
  readonly headers: [string, string][];
  readonly body: string;
}

const decode = (text: string): Buffer<ArrayBuffer> => Buffer.from(text, 'base64');
const encode = (bytes: ArrayBuffer): string => Buffer.from(bytes).toString('base64');

const listFrameIds = (text: string): number[] =>
  [JSON.parse(text) as { id?: number }].flat().flatMap(({ id }) => id ?? []);

export abstract class Services {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'parley-hermes-'));
  hasSecureStorage = true;
  /** The content of the file that the app last passed to another app. */
  sharedFile: Buffer | undefined;
  /** The IDs of the requests on the WebSocket that have no response yet. */
  protected readonly pendingCalls: Set<number> = new Set();
  readonly #fileSystem = createFileSystem(this.folder);
  readonly #serverUrl: string;
  readonly #secrets = new Map<string, string | null>();
  readonly #databases = new Map<string, DatabaseSync>();
  readonly #sockets = new Map<number, WebSocket>();
  #documents: Document[] = [];

  constructor(serverUrl: string) {
    this.#serverUrl = serverUrl;
  }

  /** Reports an error of the app. */
  abstract fail(text: string): void;
  /** Returns the result of the event that is running. */
  abstract answer(value: unknown): void;
  /** Returns a function that sends events until this run of the app ends. */
  protected abstract getEmitter(): (name: string, event: object) => void;

  runTimer(ms: number): Promise<void> {
    return deliberatePause(ms, 'the app set a timer');
  }

  async fetch(url: string, init: RequestInit, body?: string): Promise<Response> {
    const content = body ? decode(body) : null;
    const response = await fetch(this.#checkUrl(url), { ...init, body: content });
    const { status, headers } = response;
    return { status, headers: [...headers], body: encode(await response.arrayBuffer()) };
  }

  openSocket(id: number, url: string, protocols: string[]): void {
    const socket = new WebSocket(this.#checkUrl(url), protocols);
    const emit = this.getEmitter();
    this.#sockets.set(id, socket);
    socket.onopen = () => emit('websocketOpen', { id, protocol: socket.protocol });
    socket.onmessage = ({ data }: { data: string }) => {
      for (const frameId of listFrameIds(data)) this.pendingCalls.delete(frameId);
      emit('websocketMessage', { id, type: 'text', data });
    };
    socket.onclose = ({ code, reason }) => emit('websocketClosed', { id, code, reason });
  }

  sendToSocket(id: number, text: string): void {
    for (const frameId of listFrameIds(text)) this.pendingCalls.add(frameId);
    this.#sockets.get(id)?.send(text);
  }

  closeSocket(id: number): void {
    this.pendingCalls.clear();
    this.#sockets.get(id)?.close();
  }

  getFolders(): Record<'cache' | 'documents' | 'databases', string> {
    const { cache, document } = this.#fileSystem.Paths;
    return { cache: cache.uri, documents: document.uri, databases: this.folder };
  }

  /** Calls a method or reads a property. The URI of a folder ends with a slash. */
  useFile(uri: string, member: string, argument?: object): unknown {
    const { Directory, File } = this.#fileSystem;
    const entry = uri.endsWith('/') ? new Directory(uri) : new File(uri);
    const value: unknown = Reflect.get(entry, member);
    return typeof value === 'function' ? value.call(entry, argument) : value;
  }

  listFolder(uri: string): string[] {
    return new this.#fileSystem.Directory(uri)
      .list()
      .map((entry) => Reflect.get(entry, 'uri') as string);
  }

  async readFile(uri: string, offset: number, length: number): Promise<string> {
    const handle = Object.assign(new this.#fileSystem.File(uri).open(), { offset });
    const bytes = await handle.readBytes(length);
    handle.close();
    return Buffer.from(bytes).toString('base64');
  }

  async writeFile(uri: string, offset: number, bytes: string): Promise<void> {
    const handle = Object.assign(new this.#fileSystem.File(uri).open(), { offset });
    await handle.writeBytes(decode(bytes));
    handle.close();
  }

  /** The next picker returns these files. */
  chooseDocuments(documents: Document[]): void {
    this.#documents = documents;
  }

  pickDocuments(): object {
    return { assets: this.#documents.splice(0) };
  }

  shareFile(uri: string): void {
    this.sharedFile = readFileSync(new URL(uri));
  }

  executeSql(path: string, sql: string): void {
    if (!this.#databases.has(path)) this.#databases.set(path, new DatabaseSync(path));
    this.#databases.get(path)?.exec(sql);
  }

  querySql(path: string, sql: string, values: string[]): Record<string, unknown>[] {
    const database = this.#databases.get(path) ?? assert.fail('The database is closed.');
    return database.prepare(sql).all(...values);
  }

  closeDatabase(path: string): void {
    this.#databases.get(path)?.close();
    this.#databases.delete(path);
  }

  getSecret(key: string): string | null {
    assert.ok(this.hasSecureStorage, 'The keystore is unavailable.');
    return this.#secrets.get(key) ?? null;
  }

  setSecret(key: string, value: string | null): void {
    this.#secrets.set(key, value);
  }

  random(length: number): string {
    return randomBytes(length).toString('base64');
  }

  hash(bytes: string): string {
    return createHash('sha256').update(decode(bytes)).digest('base64');
  }

  async useAes(
    method: 'encrypt' | 'decrypt',
    key: string,
    { nonce = '', additionalData = '' }: { nonce?: string; additionalData?: string },
    data: string,
  ): Promise<string> {
    const imported = await crypto.subtle.importKey('raw', decode(key), 'AES-GCM', false, [method]);
    const options = { name: 'AES-GCM', iv: decode(nonce), additionalData: decode(additionalData) };
    return encode(await crypto.subtle[method](options, imported, decode(data)));
  }

  /** Closes what the app had open. */
  releaseResources(): void {
    for (const id of this.#sockets.keys()) this.closeSocket(id);
    for (const path of this.#databases.keys()) this.closeDatabase(path);
  }

  deleteData(): void {
    rmSync(this.folder, { recursive: true });
  }

  /** The phone reaches only the test's server. */
  #checkUrl(url: string): string {
    assert.equal(new URL(url).host, new URL(this.#serverUrl).host, 'Unable to resolve host');
    return url;
  }
}
