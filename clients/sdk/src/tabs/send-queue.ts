/**
 * The durable queue through which followers send. A follower writes each command to the `own` database. The leader
 * deletes a send in the transaction that adds it to the outbox, so the send is always in exactly one of the two.
 */
import type { Content, Key } from '../message-interface.ts';
import { getDependencies, type OutboxEntry, resolveRefs } from '../outbox/outbox-entry.ts';
import { ENTRIES_MAX } from '../outbox/outbox-machine.ts';
import type { Outbox } from '../outbox/outbox.ts';
import type { SendRef } from '../outbox/send-ref.ts';
import type { Sequence } from '../protocol/contract.ts';
import { type OwnTable, SHARED_FENCE, type StorePut, under } from '../storage/store-port.ts';
import type { EngineInternals } from '../engine.ts';

export type QueuedCommand = { readonly key: Key } & (
  | { readonly is: 'send'; readonly entry: OutboxEntry }
  | { readonly is: 'retry' | 'cancel' }
  | { readonly is: 'rewrite'; readonly content: Content }
);

const QUEUE = 'queue';
/** A send can refer to a message that was pending when the user acted, which is among the newest messages. */
const RECENT_MAX = 1_000;

/** Returns the keys of the sends in the queue. */
export async function readQueuedKeys({ store }: EngineInternals): Promise<Key[]> {
  const commands = (await store.readOwn('meta', under(QUEUE))).map(
    ({ value }) => value as QueuedCommand,
  );
  return commands.filter(({ is }) => is === 'send').map(({ key }) => key);
}

export class QueueWriter {
  /** Resolves once the commands so far have been written or have failed. */
  written: Promise<unknown> = Promise.resolve();
  readonly #internals: EngineInternals;
  #position = 0;
  #ready: Promise<unknown>;

  constructor(internals: EngineInternals) {
    this.#internals = internals;
    // The commands of a reloaded page stay behind its earlier ones, even if the clock has moved back.
    this.#ready = internals.store.readOwn('meta', under(QUEUE)).then((pairs) => {
      this.#position = Number(pairs.at(-1)?.key[1] ?? 0);
    });
  }

  /** Writes the command and `alongside` in one transaction, after `prepared` and after all earlier commands. */
  append(
    command: QueuedCommand,
    alongside: readonly StorePut<OwnTable>[] = [],
    prepared?: unknown,
  ): Promise<void> {
    const { store, engine } = this.#internals;
    const ready = Promise.allSettled([this.#ready, prepared]);
    const write = ready.then(() => {
      this.#position = Math.max(this.#position + 1, engine.host.nowMs());
      const key = [QUEUE, this.#position, command.key];
      return store.writeOwn([{ table: 'meta', key, value: command }, ...alongside], SHARED_FENCE);
    });
    this.#ready = ready.then(() => undefined);
    this.written = Promise.allSettled([this.written, write]).then(() => undefined);
    return write;
  }

  /** Queues the sends that a former leader showed as pending but could no longer store. */
  async appendUnsaved(outbox: Outbox): Promise<void> {
    // A sign-out in another tab has the same effect as a takeover, and nothing may be stored after it.
    if ((await this.#internals.store.readOwn('meta', under('me'))).length === 0) return;
    // A send that came from the queue is still there, or the new leader has taken it.
    for (const [entry, alongside] of outbox.unsaved.splice(0))
      if (!alongside.some(({ key }) => key[0] === QUEUE))
        this.append({ is: 'send', key: entry.key, entry }, alongside).catch(() => undefined);
    await this.written;
  }
}

export interface QueueReaderOptions {
  /** Returns the handle that this tab gave out when it queued the send. */
  getRef?(key: Key): SendRef | undefined;
  /** Called for a change to a message that was canceled. */
  onDropped?(key: Key): void;
}

export class QueueReader {
  readonly #internals: EngineInternals;
  readonly #outbox: Outbox;
  readonly #options: QueueReaderOptions;
  readonly #accepted = new Map<Key, Sequence>();
  /** The commands of the previous pass, whose deletion may not be visible yet. */
  #taken = new Set<string>();
  #last: Promise<void> = Promise.resolve();
  #isWaiting = false;
  #isStopped = false;

  constructor(internals: EngineInternals, outbox: Outbox, options: QueueReaderOptions = {}) {
    this.#internals = internals;
    this.#outbox = outbox;
    this.#options = options;
  }

  /** Resolves once every command that is stored now has been applied. Passes never overlap, and at most one waits. */
  drain(): Promise<void> {
    if (!this.#isWaiting) this.#last = this.#last.then(() => this.#run()).catch(() => undefined);
    this.#isWaiting = true;
    return this.#last;
  }

  onAccepted(key: Key, sequence: Sequence): void {
    this.#accepted.set(key, sequence);
    const [oldest = ''] = this.#accepted.keys();
    if (this.#accepted.size > RECENT_MAX) this.#accepted.delete(oldest);
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #run(): Promise<void> {
    this.#isWaiting = false;
    const pairs = await this.#internals.store.readOwn('meta', under(QUEUE));
    const previous = this.#taken;
    this.#taken = new Set();
    for (const { key, value } of pairs) {
      if (this.#isStopped || this.#outbox.machine.size >= ENTRIES_MAX) return;
      if (!previous.has(key.join()))
        await this.#apply(value as QueuedCommand, [{ table: 'meta', key }]);
      this.#taken.add(key.join());
    }
  }

  async #apply(command: QueuedCommand, removal: StorePut<OwnTable>[]): Promise<void> {
    const outbox = this.#outbox;
    const { key } = command;
    if (command.is === 'send') {
      if (await this.#insert(command.entry, removal)) return;
      this.#options.onDropped?.(key);
    } else if (command.is === 'rewrite') outbox.rewrite(key, command.content, () => []);
    else outbox.getRef(key)?.[command.is]();
    await this.#internals.store.writeOwn(removal);
  }

  /** Returns false if the send changes a message that no longer exists. */
  async #insert(queued: OutboxEntry, removal: StorePut<OwnTable>[]): Promise<boolean> {
    const outbox = this.#outbox;
    // The outbox resolves only references to its own entries, and those can be accepted during a lookup.
    const missing = getDependencies(queued).find((key) => !outbox.machine.entry(key));
    if (missing === undefined) {
      if (!this.#isStopped)
        outbox.insert(queued, () => removal, this.#options.getRef?.(queued.key));
      return true;
    }
    const sequence = this.#accepted.get(missing) ?? (await this.#findCached(queued, missing));
    if (sequence !== undefined)
      return this.#insert(resolveRefs(queued, missing, sequence), removal);
    const { after: _after, action, ...rest } = queued;
    if (action.is !== 'message') return false;
    return this.#insert({ ...rest, action: { is: 'message', content: action.content } }, removal);
  }

  async #findCached({ conversationId }: OutboxEntry, key: Key): Promise<Sequence | undefined> {
    const range = { from: 0, through: Number.MAX_SAFE_INTEGER, limit: RECENT_MAX, isNewest: true };
    const messages = await this.#internals.engine.history.readMessages(conversationId, range);
    return messages.find(({ clientMessageId }) => clientMessageId === key)?.sequence;
  }
}
