/** Runs batches of single-key scripts. Connects on demand, and again after any failure. Queues nothing while Redis is down. */
import { createHash } from 'node:crypto';
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import { ParleyError, toErrorMessage } from '../../core/errors.ts';
import { withDeadline } from '../system/deadline.ts';
import type { RedisConnection } from './redis-connection.ts';
import { diagnoseRedisError, type RedisUse } from './redis-errors.ts';

export interface Script {
  readonly text: string;
  readonly sha: string;
}

/** A script with one key keeps working while its slot moves. */
type Call = readonly [key: string, ...values: string[]];

/** For one connection attempt, or one chunk of calls. */
export const DEADLINE_MS = 5000;
const CALLS_AT_ONCE = 512;

export function defineScript(text: string): Script {
  return { text, sha: createHash('sha1').update(text).digest('hex') };
}

export class RedisScripts {
  readonly #urls: readonly string[];
  readonly #use: RedisUse;
  #connection: Promise<RedisConnection> | undefined;
  #failures = 0;
  #isStopped = false;

  /** The URLs are tried in order. */
  constructor(urls: readonly string[], use: RedisUse) {
    this.#urls = urls;
    this.#use = use;
  }

  /** Returns a reply for each call. After a rejection, some of the calls may have run, or may still run. */
  run<Reply>(script: Script, calls: readonly Call[]): Promise<readonly Reply[]> {
    const replies = this.#runEach(calls, (connection, call) => runScript(connection, script, call));
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the script determines the reply's type
    return replies as Promise<Reply[]>;
  }

  /** Reads fields of hashes without a script, which would cost Redis more CPU time. */
  readFields(calls: readonly Call[]): Promise<readonly (string | null)[][]> {
    return this.#runEach(calls, (connection, [key, ...fields]) => connection.hmGet(key, fields));
  }

  async #runEach<Reply>(
    calls: readonly Call[],
    send: (connection: RedisConnection, call: Call) => Promise<Reply>,
  ): Promise<Reply[]> {
    const replies: Reply[] = [];
    for (const chunk of splitIntoChunks(calls, CALLS_AT_ONCE)) {
      const opening = this.#getConnection();
      try {
        const connection = await opening;
        const running = chunk.map((call) => send(connection, call));
        // Unlike the library's timeouts, this also covers redirections and the discovery of a cluster's nodes.
        replies.push(...(await withDeadline(Promise.all(running), DEADLINE_MS)));
      } catch (thrown) {
        // A node that has left its cluster still accepts connections, so continue with the next URL.
        if (this.#connection === opening) this.#failures++;
        this.#close(opening);
        const { cause, fix } = diagnoseRedisError(thrown, this.#use);
        const message = `cannot use Redis (${this.#use.setting}): ${cause}: ${fix}`;
        // The original error is omitted, because it can quote the URL or the password.
        throw new ParleyError('BACKEND_UNAVAILABLE', message);
      }
    }
    return replies;
  }

  stop(): void {
    this.#isStopped = true;
    this.#close(this.#connection);
  }

  #getConnection(): Promise<RedisConnection> {
    if (this.#isStopped) throw new ParleyError('BACKEND_UNAVAILABLE', 'the server is stopping');
    const opening: Promise<RedisConnection> =
      this.#connection ?? this.#connect(() => this.#close(opening));
    this.#connection = opening;
    return opening;
  }

  async #connect(onBroken: () => void): Promise<RedisConnection> {
    // The library uses 25 MB and takes a second to load, so it is loaded only when needed.
    const { openRedis } = await import('./redis-connection.ts');
    for (let tries = 1; ; tries++) {
      const url = this.#urls[this.#failures % this.#urls.length] ?? '';
      const opening = openRedis(url, onBroken, DEADLINE_MS);
      try {
        // One deadline per chunk replaces the library's timer per command.
        return (await withDeadline(opening, DEADLINE_MS)).withCommandOptions({ timeout: 0 });
      } catch (thrown) {
        this.#close(opening);
        this.#failures++;
        if (tries >= this.#urls.length || this.#isStopped) throw thrown;
      }
    }
  }

  #close(opening: Promise<RedisConnection> | undefined): void {
    if (this.#connection === opening) this.#connection = undefined;
    opening?.then((connection) => connection.destroy()).catch(() => undefined);
  }
}

async function runScript(
  connection: RedisConnection,
  { text, sha }: Script,
  [key, ...values]: Call,
): Promise<unknown> {
  const input = { keys: [key], arguments: values };
  try {
    return await connection.evalSha(sha, input);
  } catch (thrown) {
    if (!toErrorMessage(thrown).startsWith('NOSCRIPT')) throw thrown;
    return connection.eval(text, input);
  }
}
