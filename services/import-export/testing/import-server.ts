/** Runs the importer against the real import handlers and a real store in memory. Accounts and files are fakes. */
import assert from 'node:assert/strict';
import { resolveCaller } from '../../../api/methods/caller.ts';
import { FEATURES } from '../../../api/methods/features.ts';
import { prepareSend } from '../../../api/messages/send.ts';
import { TestNode } from '../../../broker/runtime/testing/test-node.ts';
import { createQueryHandler } from '../../../broker/service/query-service.ts';
import type { Command, SendCommand } from '../../../core/commands/command.ts';
import { encodeCommand } from '../../../core/commands/command-codec.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { encodeId, newRawId, parseId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { hashPayload } from '../../../core/commands/payload-hash.ts';
import { BrokerClient } from '../../../platform/broker-client/broker-client.ts';
import {
  createAdminCalls,
  handleCall,
  type AdminCalls,
  type AdminHandlers,
} from '../../../platform/service/admin-calls.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';
import type { Conversation, Message } from '../../../proto/gen/parley/v1/types_pb.ts';
import { deriveImportedUserId } from '../../accounts/identity/users/imported-users.ts';
import type { AccessOptions } from '../import/access/contract.ts';
import {
  narrowImportedGroup,
  readImportedGroup,
  updateImportedGroup,
} from '../import/access/group-access.ts';
import { createNameCheck } from '../import/access/details-plan.ts';
import { narrowAccess, previewAccess } from '../import/access/narrow-access.ts';
import { DryRunPort } from '../import/dry-run-port.ts';
import { ImportReport } from '../import/import-report.ts';
import { Importer } from '../import/importer.ts';
import { Imports, type ImportsOptions } from '../import/store/imports.ts';
import { openLog } from '../import/merge/stored-rows.ts';
import { readHistory, type ContentChoices } from '../import/read-history.ts';
import { createMemoryArchive } from './memory-archive.ts';

type Files = Parameters<typeof createMemoryArchive>[0];

export interface RunOptions extends Pick<AccessOptions, 'unclearAccess'>, ContentChoices {
  readonly historyMs?: number;
  /** Uploads the files first, as the console's job does. */
  readonly isJob?: boolean;
}

const SOURCE = 'test';
const SHARDS = 2;
const LIMITS = {
  ...{ groupMembersMax: 500, mediaFileBytesMax: 1000, mediaUserBytesMax: 1_000_000 },
  ...{ mediaTypes: ['*'], historyMs: 0 },
};
const SURROUNDINGS: ImportsOptions['surroundings'] = {
  features: FEATURES,
  encodeContent: (content) => getCodec(ContentSchema).encode(content),
  hashPayload: (id, body) => hashPayload(new Uint8Array(16), id, body),
  newUuid: () => newRawId(1),
};

export class ImportServer {
  /** The stored files' media IDs, by request ID. */
  readonly files: Map<string, string> = new Map();
  /** The sequences of the messages whose files the media service was told to check. */
  readonly changedMessages: Set<number> = new Set();
  /** The keys of the people whose accounts are erased. */
  readonly erased: Set<string> = new Set();
  /** Runs before each admin call. */
  onCall: (method: string) => Promise<void> | void = () => undefined;
  /** The number of commands that the store accepts before the import is killed. */
  commandsLeft: number = Infinity;
  readonly #node: TestNode;
  readonly #broker: BrokerClient;
  readonly #accounts = new Set<string>();
  readonly #conversationIds = new Map<string, string>();

  private constructor(node: TestNode) {
    this.#node = node;
    this.#broker = this.#connect();
  }

  static async start(): Promise<ImportServer> {
    return new ImportServer(await TestNode.create({ limits: { shards: SHARDS } }));
  }

  get nowMs(): number {
    return this.#node.time.nowMs();
  }

  getUserId(key: string): string {
    return deriveImportedUserId(SOURCE, key);
  }

  getUser(key: string): Uint8Array {
    return parseId('usr', this.getUserId(key), 'key');
  }

  /** Returns the conversation that the latest import used for the key. */
  getConversation(key: string): Uint8Array {
    return parseId('cnv', this.#conversationIds.get(key) ?? assert.fail(key), 'key');
  }

  /** Imports the export, and checks that a dry run predicts the report and that a repeat writes nothing. */
  async import(files: Files, options: RunOptions = {}): Promise<ImportReport> {
    const toSummary = ({ counts, changes, entries }: ImportReport) => ({
      counts,
      changes,
      // An import works on several conversations at once.
      entries: entries.map((entry) => ({ ...entry, places: entry.places.toSorted() })),
    });
    const predicted = await this.run(files, options, true);
    const report = await this.run(files, options);
    assert.deepEqual(toSummary(predicted), toSummary(report), 'the dry run');
    for (const { read, imported, skipped } of Object.values(report.counts))
      assert.equal(read, imported + skipped);
    const before = await this.#listHeads();
    const repeat = await this.run(files, options);
    assert.deepEqual(await this.#listHeads(), before, 'a repeat');
    for (const { added, updated, removed } of Object.values(repeat.changes))
      assert.deepEqual([added, updated, removed], [0, 0, 0], 'a repeat');
    return report;
  }

  /** Runs one import on newly started handlers. */
  async run(files: Files, options: RunOptions = {}, isDryRun = false): Promise<ImportReport> {
    const archive = createMemoryArchive(files);
    const { history } = await readHistory(archive, undefined, new ImportReport());
    history.historyMs = options.historyMs ?? 0;
    history.choose(options);
    const admin = this.#createAdmin();
    const pause = (): Promise<void> => Promise.resolve();
    const access = { ...options, admin, history, source: SOURCE, isMerged: () => false, pause };
    const importer = new Importer({
      ...{ ...access, archive, existing: 'new', onProgress: () => undefined },
      port: isDryRun
        ? new DryRunPort(LIMITS, {
            admin,
            existingUserIds: history.existingUserIds,
            isNameTaken: createNameCheck(access),
          })
        : admin,
      prepare: async () => {
        await (isDryRun ? previewAccess : narrowAccess)(access);
      },
    });
    const onFiles = options.isJob === true && !isDryRun ? () => undefined : undefined;
    await this.#settle(importer.run(onFiles)).finally(() => history.spool.close());
    return history.report;
  }

  /** Sends content as a person in Parley. */
  async send(person: string, key: string, content: object): Promise<void> {
    const request = {
      to: encodeId('cnv', this.getConversation(key)),
      ...{ clientMessageId: '', outboxId: '', clientSeq: 0, after: 0 },
      body: getCodec(ContentSchema).fromJson(content),
    };
    const caller = resolveCaller(this.getUserId(person), []);
    await this.#settle(this.#broker.propose(prepareSend(request, caller, SURROUNDINGS).command()));
  }

  async propose(command: Exclude<Command, SendCommand>): Promise<void> {
    await this.#settle(this.#broker.propose(encodeCommand(command)));
  }

  async readConversation(key: string): Promise<Plain<Conversation>> {
    const details = await this.#settle(this.#broker.readDetails(this.getConversation(key)));
    return details.conversation ?? assert.fail(key);
  }

  async listMembers(key: string): Promise<readonly string[]> {
    const members = await this.#settle(this.#broker.listMembers(this.getConversation(key)));
    const isMember = (person: string): boolean =>
      members.some(({ userId }) => userId === this.getUserId(person));
    return [...this.#accounts].filter(isMember).sort();
  }

  /** Returns the messages that are not deleted. */
  async listMessages(key: string): Promise<readonly Plain<Message>[]> {
    const raw = this.getConversation(key);
    const all: Plain<Message>[] = [];
    for (;;) {
      const request = {
        conversationId: encodeId('cnv', raw),
        after: all.at(-1)?.sequence ?? 0,
        limit: 200,
      };
      const { messages } = await this.#settle(this.#broker.pages.messages(raw, request));
      if (messages.length === 0) return all.filter(({ content }) => content?.message !== undefined);
      all.push(...messages);
    }
  }

  async #listHeads(): Promise<readonly (number | undefined)[]> {
    const readHead = async (id: string) =>
      (await openLog(this.#broker, parseId('cnv', id, 'id')))?.head;
    const ids = [...new Set(this.#conversationIds.values())].sort();
    return this.#settle(Promise.all(ids.map(readHead)));
  }

  async #settle<T>(promise: Promise<T>): Promise<T> {
    const state = { isSettled: false };
    void Promise.allSettled([promise]).then(() => (state.isSettled = true));
    while (!state.isSettled) await this.#node.time.advance(1);
    return promise;
  }

  #connect(): BrokerClient {
    const node = this.#node;
    const gateway = node.connectGateway();
    const queries = createQueryHandler(node.store.reads, NOOP_LOGGER, node.time);
    const waiting = new Map<number, (outcome: unknown) => void>();
    const poll = (): void => {
      for (const [request, done] of waiting) {
        if (gateway.findResponse(request) === undefined) continue;
        waiting.delete(request);
        try {
          done(gateway.expectCommit(request));
        } catch (thrown) {
          done(toParleyError(thrown));
        }
      }
      gateway.got.length = 0;
      if (waiting.size > 0) node.time.after(1, poll);
    };
    const stores: Pick<
      ConstructorParameters<typeof BrokerClient>[0],
      'shardCount' | 'command' | 'query'
    > = {
      shardCount: SHARDS,
      command: (bytes, done) => {
        if (this.commandsLeft-- <= 0) return done(new ParleyError('SHARD_UNAVAILABLE', 'killed'));
        if (waiting.size === 0) node.time.after(1, poll);
        waiting.set(gateway.command(bytes), done as (outcome: unknown) => void);
      },
      query: ({ number: method, user: caller, device }, request, done) =>
        queries.query(
          { method, caller, device, request },
          {
            result: (bytes, index, costUs = 0) => done({ bytes: bytes.slice(), index, costUs }),
            error: ({ reason, message }) => done(new ParleyError(reason, message)),
          },
        ),
    };
    return new BrokerClient(stores as ConstructorParameters<typeof BrokerClient>[0]);
  }

  #createAdmin(): AdminCalls {
    const broker = this.#broker;
    const channelNames: ImportsOptions['channelNames'] = {
      reserveName: async (wanted) => {
        const holders = await broker.findChannels(SHARDS, {
          query: wanted.name,
          exact: true,
          limit: 1,
        });
        if (holders.some((id) => id !== wanted.conversationId))
          throw new ParleyError('BAD_FIELD', 'the name is taken', { rule: 'taken' });
        return { ...wanted, untilMs: this.nowMs + 60_000 };
      },
      releaseName: async () => undefined,
    };
    const sources = { broker, shards: SHARDS, channelNames };
    const identity = { findHidingReads: async () => [] };
    const options = {
      ...sources,
      surroundings: SURROUNDINGS,
      identity,
      media: this.#createMedia(),
    };
    const imports = new Imports(options as unknown as ImportsOptions);
    const { importRows, listImportedRows, importFile, endImport } = imports;
    const handlers: Partial<AdminHandlers> = {
      ...{ importRows, listImportedRows, importFile, endImport, ...this.#createAccounts() },
      importConversation: async (request) => {
        const response = await imports.importConversation(request);
        this.#conversationIds.set(request.key, response.conversationId ?? '');
        return response;
      },
      importItems: async () => ({}),
      getImportedGroup: (request) => readImportedGroup(sources, request),
      updateImportedGroup: (request) => updateImportedGroup(sources, request),
      narrowImportedGroup: (request) => narrowImportedGroup(broker, request),
    };
    return createAdminCalls(async (method, request) => {
      await this.onCall(method.localName);
      return handleCall(handlers, method, request);
    });
  }

  #createAccounts(): Partial<AdminHandlers> {
    return {
      importPeople: async ({ people }) => {
        for (const { key } of people) this.#accounts.add(key);
        return {
          accounts: people.map(({ key, username }) => ({ userId: this.getUserId(key), username })),
        };
      },
      matchImportedPeople: async ({ people }) => ({
        matches: people.map(({ key, bot }) => {
          const erased = this.erased.has(key);
          return this.#accounts.has(key)
            ? { userId: this.getUserId(key), active: !bot && !erased, erased }
            : {};
        }),
      }),
      getUser: async ({ user }) => ({ username: user }),
      listAudit: async () => ({}),
    };
  }

  #createMedia() {
    const exists = (mediaId: string): boolean => [...this.files.values()].includes(mediaId);
    return {
      createMedia: async (_owner: string, { requestId }: { readonly requestId: string }) => {
        const mediaId = this.files.get(requestId) ?? encodeId('med', newRawId(1));
        this.files.set(requestId, mediaId);
        return { media: { mediaId, state: 'ready' } };
      },
      nameMedia: async (_owner: string, { mediaIds }: { readonly mediaIds: readonly string[] }) =>
        mediaIds.filter((id) => !exists(id)).map((mediaId) => ({ mediaId, trouble: 'unknown' })),
      mediaChanged: async ({ sequence }: { readonly sequence: number }) =>
        void this.changedMessages.add(sequence),
      getRequestId: async (mediaId: string) => {
        if (!exists(mediaId)) throw new ParleyError('MEDIA_UNKNOWN', 'file not found');
        return [...this.files].find(([, id]) => id === mediaId)?.[0];
      },
    };
  }
}
