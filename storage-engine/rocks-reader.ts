/**
 * The owning thread's client for the RocksDB read thread. Keys and values are packed back to back into one buffer, each
 * prefixed with its length (u32, or ABSENT if there is no value).
 */
import { Worker } from 'node:worker_threads';
import { invariant } from '../core/invariant.ts';
import { resolveThreadFile, SMALL_HEAP } from '../core/thread-file.ts';
import type { StateEntry } from './contract.ts';
import type { RocksOptions } from './rocks-database.ts';

export interface RocksRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
  readonly reverse: boolean;
  readonly limit: number;
  /** If false, values are returned empty. */
  readonly values: boolean;
  /** The ID of an open view to read from, or undefined to read the latest data. */
  readonly view?: number | undefined;
}

export interface ReadThreadOptions {
  readonly path: string;
  readonly options: RocksOptions;
}

export interface ReadRequest {
  readonly id: number;
  /** The keys for `getMany`, or the bounds `gte` and `lt` for `range`. */
  readonly keys: ArrayBuffer;
  /** Undefined for `getMany`. */
  readonly range: Omit<RocksRange, 'gte' | 'lt'> | undefined;
  /** If set, the request opens or closes this view instead of reading. */
  readonly view: { readonly number: number; readonly isOpen: boolean } | undefined;
}

/** Contains the values for `getMany`, or alternating keys and values for `range`. */
export type ReadReply =
  | { readonly id: number; readonly found: ArrayBuffer }
  | { readonly id: number; readonly failed: { readonly message: string; readonly code: string } };

interface PendingRead {
  readonly resolve: (found: ArrayBuffer) => void;
  readonly reject: (error: Error) => void;
}

const ABSENT = 0xffff_ffff;

export class RocksReader {
  readonly #worker: Worker;
  readonly #pending = new Map<number, PendingRead>();
  readonly #exited: Promise<void>;
  #lastId = 0;
  #failure: Error | undefined;

  constructor(path: string, options: RocksOptions) {
    const workerData: ReadThreadOptions = { path, options };
    this.#worker = new Worker(resolveThreadFile('./rocks-read-thread', import.meta.url), {
      workerData,
      resourceLimits: SMALL_HEAP,
    });
    this.#worker.on('message', (reply: ReadReply) => this.#receive(reply));
    this.#worker.on('error', (error: Error) => this.#fail(error));
    this.#exited = new Promise((resolve) => {
      this.#worker.on('exit', () => {
        this.#fail(new Error("the state store's reader thread has exited"));
        resolve();
      });
    });
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return unpack(await this.#request(keys, undefined));
  }

  async range({ gte, lt, reverse, limit, values, view }: RocksRange): Promise<StateEntry[]> {
    const found = unpack(await this.#request([gte, lt], { reverse, limit, values, view }));
    const entries: StateEntry[] = [];
    for (let i = 0; i < found.length; i += 2) {
      const [key, value] = [found[i], found[i + 1]];
      invariant(key !== undefined && value !== undefined, 'rocks.range-in-pairs');
      // Copy the key, so that retaining it does not retain the whole result buffer.
      entries.push({ key: new Uint8Array(key), value });
    }
    return entries;
  }

  async setView(number: number, isOpen: boolean): Promise<void> {
    await this.#request([], undefined, { number, isOpen });
  }

  close(): Promise<void> {
    this.#worker.postMessage(undefined);
    return this.#exited;
  }

  #request(
    keys: readonly Uint8Array[],
    range: ReadRequest['range'],
    view?: ReadRequest['view'],
  ): Promise<ArrayBuffer> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) {
        reject(this.#failure);
        return;
      }
      const request: ReadRequest = { id: ++this.#lastId, keys: pack(keys), range, view };
      this.#pending.set(request.id, { resolve, reject });
      this.#worker.postMessage(request, [request.keys]);
    });
  }

  #receive(reply: ReadReply): void {
    const waiting = this.#pending.get(reply.id);
    invariant(waiting !== undefined, 'rocks.reply-was-asked-for');
    this.#pending.delete(reply.id);
    if ('found' in reply) waiting.resolve(reply.found);
    else
      waiting.reject(Object.assign(new Error(reply.failed.message), { code: reply.failed.code }));
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    for (const { reject } of this.#pending.values()) reject(this.#failure);
    this.#pending.clear();
  }
}

export function pack(parts: readonly (Uint8Array | undefined)[]): ArrayBuffer {
  const bytes = parts.reduce((sum, part) => sum + 4 + (part?.length ?? 0), 0);
  const packed = new ArrayBuffer(bytes);
  const view = new DataView(packed);
  const into = new Uint8Array(packed);
  let at = 0;
  for (const part of parts) {
    view.setUint32(at, part?.length ?? ABSENT, true);
    at += 4;
    if (part === undefined) continue;
    into.set(part, at);
    at += part.length;
  }
  return packed;
}

/** Returns views into `packed`. */
export function unpack(packed: ArrayBuffer): (Buffer | undefined)[] {
  const view = new DataView(packed);
  const parts: (Buffer | undefined)[] = [];
  for (let at = 0; at < packed.byteLength;) {
    const length = view.getUint32(at, true);
    at += 4;
    parts.push(length === ABSENT ? undefined : Buffer.from(packed, at, length));
    if (length !== ABSENT) at += length;
  }
  return parts;
}
