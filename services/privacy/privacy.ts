/** Account erasure and holds, on a node that serves clients. */
import { setTimeout as sleep } from 'node:timers/promises';
import { settingsKey } from '../../broker/placement/shard-settings.ts';
import { FEATURE_LEVEL } from '../../broker/conversation/features.ts';
import { COMMAND_KIND, NO_ID } from '../../core/command.ts';
import { encodeCommand } from '../../core/command-codec.ts';
import { ParleyError } from '../../core/errors.ts';
import { parseId } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import type { Commit } from '../../gateways/api/caller.ts';
import type { Stores } from '../../gateways/stores.ts';
import type { AuditLog } from '../audit/contract.ts';
import type { DatabaseTarget } from '../database/database-target.ts';
import { PgStores } from '../identity/adapters/pg-stores.ts';
import type { IdentityService } from '../identity/contract.ts';
import type { KeyWrap } from '../identity/ports.ts';
import type { MediaService } from '../media/contract.ts';
import { Eraser } from './eraser.ts';
import { HoldKeeper } from './hold-keeper.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../system/real-time.ts';
import { LoggedChats } from './personal-chats.ts';
import type { PrivacyWork } from './contract.ts';
import type { BrokerQueries } from '../consumers/broker-queries.ts';

interface PrivacyParts {
  readonly target: DatabaseTarget;
  readonly keyWrap: KeyWrap;
  readonly broker: BrokerQueries;
  readonly stores: Stores;
  readonly identity: IdentityService;
  readonly files: MediaService;
  readonly audit: Pick<AuditLog, 'note'>;
  readonly cluster: { readonly shards: number; readonly epoch: number };
  readonly log: Logger;
}

const STOP_MS = 1_000;

export class Privacy implements PrivacyWork {
  readonly #parts: PrivacyParts;
  readonly #database: PgStores;
  readonly #eraser: Eraser;
  readonly #keeper: HoldKeeper;
  #prepared: Promise<void> | undefined;

  /** Starts working as soon as it is constructed. */
  constructor(parts: PrivacyParts) {
    this.#parts = parts;
    this.#database = new PgStores({ ...parts, poolMax: 2 });
    const { erasures, holds } = this.#database;
    const times = { clock: REAL_CLOCK, timers: REAL_TIMERS };
    const prepare = (): Promise<void> => this.#prepare();
    const chats = new LoggedChats({ ...parts, erasures });
    const shared = { ...parts, ...times, prepare, chats };
    this.#eraser = new Eraser({ ...shared, store: erasures, holds });
    this.#keeper = new HoldKeeper({
      ...shared,
      store: holds,
      shards: parts.cluster.shards,
      epoch: parts.cluster.epoch,
      tell: (shard, held) => this.#tell(shard, held),
    });
    this.#eraser.start();
    this.#keeper.start();
  }

  async stop(): Promise<void> {
    const ended = Promise.all([this.#eraser.stop(), this.#keeper.stop()]);
    await Promise.race([ended, sleep(STOP_MS, undefined, { ref: false })]);
    await Promise.race([this.#database.stop(), sleep(STOP_MS, undefined, { ref: false })]);
  }

  settleHolds(): Promise<boolean> {
    return this.#keeper.settle();
  }

  async keepMessages(conversationId: string, keepMs: number): Promise<boolean> {
    const key = parseId('cnv', conversationId, 'conversationId');
    await this.#parts.broker.mustKnow(key, FEATURE_LEVEL.kept);
    const kind = COMMAND_KIND.updateConversation;
    const change = { kind, timeMs: 0, key, caller: NO_ID, ifVersion: 0, keepMs };
    return !(await this.#command(encodeCommand(change))).replayed;
  }

  async #tell(shard: number, held: Uint8Array): Promise<boolean> {
    const key = settingsKey(shard);
    try {
      await this.#parts.broker.mustKnow(key, FEATURE_LEVEL.kept);
      const kind = COMMAND_KIND.holds;
      await this.#command(encodeCommand({ kind, timeMs: 0, key, caller: NO_ID, held }));
      return true;
    } catch (thrown) {
      if (thrown instanceof ParleyError) return false;
      throw thrown;
    }
  }

  #command(bytes: Uint8Array): Promise<Commit> {
    return new Promise((done, fail) =>
      this.#parts.stores.command(bytes, (outcome) =>
        outcome instanceof ParleyError ? fail(outcome) : done(outcome),
      ),
    );
  }

  /** A failure is not cached, so the next call retries. */
  #prepare(): Promise<void> {
    this.#prepared ??= this.#database.start().catch((thrown: unknown) => {
      this.#prepared = undefined;
      throw thrown;
    });
    return this.#prepared;
  }
}
