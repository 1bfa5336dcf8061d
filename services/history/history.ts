/** Handles operator and user requests to import and export conversations on a node. */
import { ParleyError } from '../../core/errors.ts';
import {
  encodeId,
  ID_BYTES,
  parseId,
  type DeviceId,
  type SessionId,
  rawIdsIn,
} from '../../core/ids.ts';
import { hex } from '../../core/bytes.ts';
import type { Logger } from '../../core/observe.ts';
import type { Stores } from '../../gateways/stores.ts';
import type { AuditLog, AuditStore } from '../audit/contract.ts';
import { Database } from '../database/database.ts';
import type { DatabaseTarget } from '../database/database-target.ts';
import type { Caller, IdentityService } from '../identity/contract.ts';
import { userIdOf } from '../identity/new-ids.ts';
import type { MediaReading, MediaService } from '../media/contract.ts';
import { REAL_CLOCK } from '../system/real-time.ts';
import type { ExportCalls, ExportOwner } from './export-calls.ts';
import { ExportLinks } from './export-links.ts';
import { Exports, type Wanted } from './exports.ts';
import { withHeldNames, type HeldNames } from './held-names.ts';
import { Imports, type ImportHandlers } from './imports.ts';
import { ownAccount } from './own-account.ts';
import type { AdminHandlers } from '../admin/admin-calls.ts';
import type { BrokerQueries } from '../consumers/broker-queries.ts';
import type { PublishParts } from '../../gateways/grpc/publish.ts';

export interface HistoryHandlers extends ImportHandlers, Pick<AdminHandlers, 'readExport'> {
  /** `gone` returns the disabled accounts. */
  startExport(
    request: Parameters<AdminHandlers['startExport']>[0],
    gone: () => Promise<ReadonlySet<string>>,
    heldNames: HeldNames,
  ): ReturnType<AdminHandlers['startExport']>;
}

interface HistoryParts {
  readonly target: DatabaseTarget;
  /** Identifies this server in exports. */
  readonly server: string;
  readonly shards: number;
  readonly surroundings: PublishParts['surroundings'];
  readonly stores: Stores;
  readonly broker: BrokerQueries & {
    news(shards: number): { conversationsOf(user: Uint8Array): Promise<readonly Uint8Array[]> };
  };
  readonly identity: IdentityService;
  readonly files: MediaService & MediaReading;
  /** The secret that export links are derived from. */
  readonly secret: Uint8Array;
  readonly audit: Pick<AuditLog, 'note'> & Pick<AuditStore, 'list'>;
  readonly log: Logger;
}

const NO_DEVICE = '' as DeviceId;
const NO_SESSION = '' as SessionId;

export class History implements HistoryHandlers, ExportCalls {
  readonly #parts: HistoryParts;
  readonly #imports: Imports;
  readonly #exports: Exports;
  readonly #database: Database;
  readonly #links: ExportLinks;

  constructor(parts: HistoryParts) {
    this.#parts = parts;
    const { broker, stores, identity, files, surroundings, server, log, secret } = parts;
    this.#imports = new Imports({ broker, stores, identity, media: files, surroundings });
    this.#exports = new Exports({ broker, files, server, log });
    this.#database = new Database({ target: parts.target, poolMax: 1 });
    this.#links = new ExportLinks(this.#database, secret, REAL_CLOCK);
  }

  async stop(): Promise<void> {
    this.#exports.stop();
    await this.#database.stop();
  }

  readonly importConversation: HistoryHandlers['importConversation'] = (request) =>
    this.#imports.importConversation(request);
  readonly importRows: HistoryHandlers['importRows'] = (request) =>
    this.#imports.importRows(request);
  readonly importFile: HistoryHandlers['importFile'] = (request) =>
    this.#imports.importFile(request);
  readonly endImport: HistoryHandlers['endImport'] = (request) => this.#imports.endImport(request);

  readonly startExport: HistoryHandlers['startExport'] = async (request, gone, heldNames) => {
    const { conversationId, user, held } = request;
    if (user !== '') {
      const own = held ? this.#heldOf(user) : this.#of(user);
      const people = withGone(own.people, gone);
      return { exportId: this.#exports.start(withHeldNames({ ...own, people }, heldNames)) };
    }
    const one =
      conversationId === '' ? undefined : parseId('cnv', conversationId, 'conversationId');
    if (one !== undefined && (await this.#standing(one)) === undefined)
      throw new ParleyError('CONVERSATION_UNKNOWN', 'conversation not found');
    const conversations = one === undefined ? () => this.#all() : () => [one];
    const wanted = { conversations, people: this.#people(gone), held };
    return { exportId: this.#exports.start(withHeldNames(wanted, heldNames)) };
  };

  readonly readExport: HistoryHandlers['readExport'] = async ({ exportId }) => ({
    data: await this.#exports.read(exportId),
  });

  async exportLink(owner: ExportOwner): Promise<string> {
    const { userId } = owner;
    this.#parts.audit.note({
      ...{ act: 'export.own', by: userId, from: '', about: userId, outcome: 'done' },
    });
    return this.#links.create(owner);
  }

  async openExport(query: string): Promise<string> {
    const owner = await this.#links.redeem(query);
    const authorize = (): Promise<void> => this.#links.checkSession(owner);
    return this.#exports.start({ ...this.#of(owner.userId), authorize }, owner.userId);
  }

  nextOfExport(id: string): Promise<Uint8Array> {
    return this.#exports.read(id);
  }

  /** Selects everything that the user can read, plus the user's own data. */
  #of(userId: string): Wanted {
    const { identity, broker, shards, audit } = this.#parts;
    const reader = parseId('usr', userId, 'user');
    const caller: Caller = {
      userId: userIdOf(userId, 'user'),
      deviceId: NO_DEVICE,
      sessionId: NO_SESSION,
    };
    const news = broker.news(shards);
    return {
      reader,
      conversations: async function* () {
        yield* await news.conversationsOf(reader);
      },
      account: () => ownAccount(identity, audit, caller),
      people: (ids) => identity.getUsers(caller, ids),
    };
  }

  /** Selects all content from conversations that the user is or was a member of, whether or not the user could read it. */
  #heldOf(user: string): Wanted {
    const raw = parseId('usr', user, 'user');
    const { people } = this.#of(user);
    const { broker } = this.#parts;
    const conversations = async function* (): AsyncGenerator<Uint8Array> {
      yield* await broker.placesOf(raw);
    };
    return { held: true, people, conversations };
  }

  #people(gone: () => Promise<ReadonlySet<string>>): Wanted['people'] {
    // Use a placeholder caller, because only names are requested.
    const caller = { userId: NOBODY, deviceId: NO_DEVICE, sessionId: NO_SESSION };
    return withGone((ids) => this.#parts.identity.getUsers(caller, ids), gone);
  }

  #standing(raw: Uint8Array): ReturnType<BrokerQueries['standing']['standing']> {
    return this.#parts.broker.standing.standing(raw, { through: 0, changesThrough: 0 });
  }

  /** Yields the stored conversations first, then those that have changed since. */
  async *#all(): AsyncGenerator<Uint8Array> {
    const { broker, shards } = this.#parts;
    const journal = broker.standing;
    for (let shard = 0; shard < shards; shard++) {
      const seen = new Set<string>();
      let position = Infinity;
      let after: Uint8Array = new Uint8Array(0);
      for (let last: Uint8Array | undefined = after; last !== undefined; after = last ?? after) {
        const { conversations, through } = await journal.stored(shard, after);
        position = Math.min(position, through);
        yield* unseen(conversations, seen);
        last = rawIdsIn(conversations).at(-1);
      }
      for (let hasMore = true; hasMore; ) {
        const changed = await journal.changes(shard, position);
        yield* unseen(changed.conversations, seen);
        ({ through: position, hasMore } = changed);
      }
    }
  }
}

/** Marks disabled users in operator exports. A user's own export does not reveal this. */
function withGone(
  people: Wanted['people'],
  gone: () => Promise<ReadonlySet<string>>,
): Wanted['people'] {
  let disabled: Promise<ReadonlySet<string>> | undefined;
  return async (ids) => {
    disabled ??= gone();
    const users = await people(ids);
    const known = await disabled;
    return users.map((user) => ({ ...user, isGone: known.has(user.userId) }));
  };
}

/** An ID that does not belong to any account: a version 7 UUID that is all zeros except for its version and variant bits. */
const NOBODY = userIdOf(
  encodeId(
    'usr',
    Uint8Array.from({ length: ID_BYTES }, (_, i) => ({ 6: 0x70, 8: 0x80 })[i] ?? 0),
  ),
  'user',
);

function* unseen(bytes: Uint8Array, seen: Set<string>): Generator<Uint8Array> {
  for (const id of rawIdsIn(bytes)) {
    const name = hex(id);
    if (!seen.has(name)) yield id;
    seen.add(name);
  }
}
