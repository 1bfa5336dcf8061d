/** Propagates legal holds to all shards and to files. It does so immediately, and retries until every shard has been notified. */
import { hex } from '../../core/bytes.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import { decodeUuid, encodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import { Turns } from '../consumers/turns.ts';
import type { HoldStore } from '../identity/hold-store.ts';
import type { PersonalChats } from './contract.ts';
import { heldConversations } from './held-conversations.ts';

interface HoldKeeperParts {
  /** Opens the database if it is not open yet. */
  readonly prepare: () => Promise<void>;
  readonly store: HoldStore;
  readonly chats: Pick<PersonalChats, 'of'>;
  readonly epoch: number;
  readonly shards: number;
  /** Writes the current holds to a shard's log. Returns false if the shard cannot accept them right now. */
  readonly tell: (shard: number, held: Uint8Array) => Promise<boolean>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

const LOOK_MS = 5_000;
/** How often holds are applied to files added since the last check. Files are never deleted within this interval. */
const FILES_MS = 60 * 60_000;

export class HoldKeeper {
  readonly #parts: HoldKeeperParts;
  readonly #turns: Turns;
  /** The holds that were last applied to files, and when. */
  #filesFor: string | undefined;
  #filesMs = 0;

  constructor(parts: HoldKeeperParts) {
    this.#parts = parts;
    this.#turns = new Turns({ ...parts, name: 'applying legal holds', max: 1 });
  }

  start(): void {
    this.#turns.repeat(async () => {
      await this.settle();
      return LOOK_MS;
    });
  }

  stop(): Promise<void> {
    return this.#turns.stop();
  }

  /** Returns whether all shards have the current holds. */
  async settle(): Promise<boolean> {
    const { prepare, store, shards, epoch, tell } = this.#parts;
    const log = { shards, epoch };
    await prepare();
    const { held, behind } = await store.heldIds(log);
    if (behind.length > 0) await store.tellShards(log, tell);
    await this.#holdFiles(hex(held));
    return behind.length === 0 || (await store.heldIds(log)).behind.length === 0;
  }

  async #holdFiles(held: string): Promise<void> {
    const { store, chats, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    const isLate = held !== '' && nowMs - this.#filesMs >= FILES_MS;
    if (held === this.#filesFor && !isLate) return;
    const holds = await store.listHolds();
    const users = holds.map(({ heldId }) => heldId).filter((id) => id.startsWith('usr_'));
    const conversations = [...(await heldConversations(holds, chats))].map((uuid) =>
      encodeId('cnv', decodeUuid(uuid) ?? new Uint8Array(16)),
    );
    await store.holdFiles(users, conversations);
    this.#filesFor = held;
    this.#filesMs = nowMs;
  }
}
