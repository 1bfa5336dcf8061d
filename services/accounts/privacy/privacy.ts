/** Handles account erasure and legal holds on a node that serves clients. */
import { getSettingsKey } from '../../../broker/placement/shard-settings.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { ParleyError } from '../../../core/errors.ts';
import { decodeUuid, parseId, type UserId } from '../../../core/ids.ts';
import type { MediaService } from '../../media/media.ts';
import type { AuditLog } from '../audit/contract.ts';
import { PgStores } from '../identity/pg-stores.ts';
import type { IdentityService } from '../identity/identity.ts';
import type { KeyWrap } from '../identity/ports.ts';
import { CreatedGroups } from './created-groups.ts';
import { Eraser } from './eraser.ts';
import { HoldManager } from './hold-manager.ts';
import { LoggedChats } from './personal-chats.ts';
import type { GroupDeletion, PrivacyOperations, RemovalPreview } from './contract.ts';
import type { ServiceOptions } from '../../../platform/service/descriptor.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import { releaseFiles } from '../../media/file-privacy.ts';
import { DUE_ERASURES } from '../identity/erasure/pg-erasures.ts';
import { USED_HOLDS } from '../identity/erasure/pg-holds.ts';

interface PrivacyOptions extends ServiceOptions {
  readonly keyWrap: KeyWrap;
  readonly deletion: GroupDeletion;
  readonly identity: IdentityService;
  readonly files: MediaService;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  readonly services: { readonly webhooks: { redactErasedUser(userId: string): Promise<void> } };
}

export class Privacy implements PrivacyOperations {
  readonly jobs: readonly Job[];
  readonly #options: PrivacyOptions;
  readonly #database: PgStores;
  readonly #groups: CreatedGroups;
  readonly #holds: HoldManager;
  #prepared: Promise<void> | undefined;

  constructor(options: PrivacyOptions) {
    this.#options = options;
    this.#database = new PgStores(options);
    const { erasures, holds } = this.#database;
    const prepare = (): Promise<void> => this.#prepare();
    const chats = new LoggedChats({
      ...options,
      releaseFiles: (key, message) => releaseFiles(options.database, key, message),
    });
    const shared = { ...options, prepare, chats };
    const { probe } = options;
    const whenDue = probe.whenExists(DUE_ERASURES);
    this.#groups = new CreatedGroups(options);
    const deleteIfCreated = (userId: UserId, conversation: string): Promise<boolean> =>
      this.#groups.deleteIfCreated(userId, decodeUuid(conversation) ?? NO_ID);
    const eraser = new Eraser({
      ...shared,
      // An erasure deletes messages, which only the shards' copy of the holds protects.
      prepare: () => prepare().then(() => this.waitForHolds()),
      store: erasures,
      holds,
      whenDue,
      deleteIfCreated,
      redactWebhooks: async (userId) => options.services.webhooks.redactErasedUser(userId),
      eraseReferences: async (userId) => {
        for (const service of options.listServices()) await service.eraseUser?.(userId);
      },
    });
    this.#holds = new HoldManager({
      ...shared,
      store: holds,
      whenUsed: probe.whenExists(USED_HOLDS),
      epoch: options.cluster.epoch,
      writeHolds: (shard, held, merges) => this.#sendHolds(shard, held, merges),
    });
    this.jobs = [eraser, this.#holds];
  }

  stop(): void {}

  readonly metrics = (): [] => [];

  previewRemoval(userId: UserId): Promise<RemovalPreview> {
    return this.#groups.preview(userId);
  }

  syncHolds(): Promise<boolean> {
    return this.#holds.sync();
  }

  waitForHolds(): Promise<void> {
    return this.#holds.waitForFirstSync();
  }

  waitForShardHolds(): Promise<void> {
    return this.#holds.waitForShards();
  }

  async setRetention(conversationId: string, keepMs: number): Promise<boolean> {
    const key = parseId('cnv', conversationId, 'conversationId');
    const kind = COMMAND_KIND.updateConversation;
    const change = { kind, timeMs: 0, key, caller: NO_ID, ifVersion: 0, keepMs };
    return !(await this.#options.broker.propose(encodeCommand(change))).replayed;
  }

  async #sendHolds(shard: number, held: Uint8Array, merges: boolean): Promise<boolean> {
    const key = getSettingsKey(shard);
    try {
      const kind = COMMAND_KIND.holds;
      await this.#options.broker.propose(
        encodeCommand({ kind, timeMs: 0, key, caller: NO_ID, held, merges }),
      );
      return true;
    } catch (thrown) {
      if (thrown instanceof ParleyError) return false;
      throw thrown;
    }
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
