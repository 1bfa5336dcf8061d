/**
 * Imports conversations from other systems into the log, for `parley import`. No state is stored outside the log. Each
 * row has a name (its client message ID) that is derived from its source, by which a later import recognizes it.
 *
 * A name is a version 8 UUID: 6 bytes for the source conversation, 12 bits to distinguish the rows of one message, and
 * 62 bits that increase with each message (services/import-export/row-names.ts).
 */
import { hex, sameBytes } from '../../../../core/bytes.ts';
import { COMMAND_KIND, COMMAND_OFFSET, SEND_FLAG } from '../../../../core/commands/command.ts';
import { encodeCommand } from '../../../../core/commands/command-codec.ts';
import {
  ParleyError,
  getReasonRule,
  toParleyError,
  fieldError,
  retryError,
} from '../../../../core/errors.ts';
import { decodeUuid, encodeId, encodeUuid, parseId } from '../../../../core/ids.ts';
import { setOriginTime } from '../../../../core/commands/origin-time.ts';
import type { ShardCount } from '../../../../core/shard-count.ts';
import type { PublishDependencies } from '../../../../api/runtime/service-send.ts';
import { getCodec, type Fields, type Plain } from '../../../../proto/codec.ts';
import { ContentSchema } from '../../../../proto/gen/parley/v1/content_pb.ts';
import type * as admin from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';
import type { IdentityService } from '../../../accounts/identity/identity.ts';
import type { MediaService } from '../../../media/media.ts';
import { deriveConversationTag, deriveUnorderedName, ROWS_MAX } from '../../row-names.ts';
import { parseUserId } from '../../../accounts/identity/new-ids.ts';
import { PART_BYTES, countParts } from '../../../media/ports.ts';
import { listCaughtUpMembers } from './caught-up-members.ts';
import { checkImported, ImportedGroups } from './imported-groups.ts';
import {
  deriveConversationId,
  PLACEHOLDER_TEXT,
  prepareImportedSend,
  prepareRow,
} from './imported-row.ts';
import { listImportedRows } from '../merge/stored-rows.ts';
import type { AdminHandlers } from '../../../../platform/service/admin-calls.ts';
import type { NameReservations } from '../../../../api/conversations/channel-names.ts';
import { type Commit, resolveCaller } from '../../../../api/methods/caller.ts';
import { reportMediaChange, retainFiles } from '../../../../api/media/media-calls.ts';
import { runRoutine } from '../../../../platform/broker-client/routine-runner.ts';
import type { BrokerClient } from '../../../../platform/broker-client/broker-client.ts';

export type ImportHandlers = Pick<
  AdminHandlers,
  'importConversation' | 'importRows' | 'listImportedRows' | 'importFile' | 'endImport'
>;

export interface ImportsOptions {
  readonly broker: BrokerClient;
  readonly shards: ShardCount;
  readonly surroundings: PublishDependencies['surroundings'];
  readonly identity: Pick<IdentityService, 'findHidingReads'>;
  readonly media: MediaService;
  readonly channelNames: NameReservations;
}

/** Does not exceed the size of a sender's key ring. */
const IN_FLIGHT_MAX = 64;
const PAGE = 200;
/** The number of rows per conversation that can be looked up by name without reading the log. */
const KNOWN_MAX = 8192;
const CONVERSATIONS_MAX = 16;

/** Maps each row name to its sequence number, which may still be pending. As keys, `hex` strings would take five times the memory. */
type SequenceCache = Map<string, number | Promise<number>>;

export class Imports implements ImportHandlers {
  readonly #options: ImportsOptions;
  readonly #groups: ImportedGroups;
  readonly #sequenceCaches = new Map<string, SequenceCache>();
  /** The caches of the conversations that the running import has created. */
  readonly #created = new WeakSet<SequenceCache>();
  /** The latest in-flight call for each conversation. */
  readonly #calls = new Map<string, Promise<unknown>>();

  constructor(options: ImportsOptions) {
    this.#options = options;
    this.#groups = new ImportedGroups({
      broker: options.broker,
      shards: options.shards,
      channelNames: options.channelNames,
      hasFeature: (feature) => options.surroundings.features.includes(feature),
      propose: (command, timeMs) => this.#propose(command, timeMs),
    });
  }

  readonly importConversation: ImportHandlers['importConversation'] = async (request) => {
    const raw = deriveConversationId(request);
    return this.#runSerially(raw, () => this.#open(raw, request));
  };

  async #open(
    raw: Uint8Array,
    request: Plain<admin.ImportConversationRequest>,
  ): Promise<Fields<admin.ImportConversationResponse>> {
    const { broker } = this.#options;
    const conversationId = encodeId('cnv', raw);
    const state = await broker.journal.readState(raw, NEWEST);
    const isNew = state === undefined;
    const isRenamed = request.conversationId !== '';
    if (isRenamed) checkImported(raw, request, state, 'conversationId');
    if (state?.conversation?.closed === true && (await broker.readDetails(raw)).deleted)
      return { conversationId };
    const tag = deriveConversationTag(request.source, request.key);
    const rows = isRenamed ? [] : await this.#readNewestRows(raw, tag);
    const hasHistory = isRenamed || rows.length > 0 || (state?.first ?? 0) > 1;
    let duplicateName = false;
    if (request.remindersUserId !== '') await this.#groups.openReminders(raw, request);
    else if (request.kind !== 'direct')
      duplicateName = await this.#groups.open(raw, request, hasHistory);
    this.#sequenceCaches.delete(hex(raw));
    const known = this.#getSequenceCache(raw);
    if (isNew) this.#created.add(known);
    for (const { name, sequence } of rows) known.set(encodeUuid(name), sequence);
    return { conversationId, duplicateName };
  }

  readonly importRows: ImportHandlers['importRows'] = async (request) => {
    const { conversationId } = request;
    for (const field of ['rows', 'joined', 'restricted'] as const)
      if (request[field].length > ROWS_MAX)
        throw fieldError(field, `${field} has more than ${ROWS_MAX} items`);
    const raw = parseId('cnv', conversationId, 'conversationId');
    return this.#runSerially(raw, () => this.#writeRows(raw, request));
  };

  readonly listImportedRows: ImportHandlers['listImportedRows'] = async (request) => {
    const raw = parseId('cnv', request.conversationId, 'conversationId');
    return this.#runSerially(raw, () => listImportedRows(this.#options, request));
  };

  /** If the import command is killed, its last call may still be writing rows. The next call must see those rows. */
  async #runSerially<T>(raw: Uint8Array, call: () => Promise<T>): Promise<T> {
    const key = hex(raw);
    const others = this.#calls.get(key);
    const own = others === undefined ? call() : others.then(call, call);
    this.#calls.set(key, own);
    try {
      return await own;
    } finally {
      if (this.#calls.get(key) === own) this.#calls.delete(key);
    }
  }

  async #writeRows(
    raw: Uint8Array,
    request: Plain<admin.ImportRowsRequest>,
  ): Promise<Fields<admin.ImportRowsResponse>> {
    const quotesReplies =
      request.rows.some(({ inThread }) => inThread) &&
      !this.#options.surroundings.features.includes('threads');
    const rows = quotesReplies
      ? request.rows.map((row) => ({ ...row, inThread: false }))
      : request.rows;
    await this.#groups.addLateMembers(raw, request);
    const known = this.#getSequenceCache(raw);
    const refused: Fields<admin.RefusedRow>[] = [];
    let passing: ParleyError | undefined;
    const reject = (at: number, error: ParleyError): void => {
      if (isTransient(error)) passing = error;
      else refused.push({ row: at, reason: error.reason, message: error.message });
    };
    const inFlight = new Set<Promise<void>>();
    for (const [at, row] of rows.entries()) {
      const name = encodeUuid(row.clientMessageId);
      if (known.has(name) && !row.deleted) continue;
      const target = await this.#resolveTarget(raw, request, row).catch(toParleyError);
      if (target instanceof ParleyError) reject(at, target);
      // Stop after a transient error, because this row's target might not be imported until the next attempt.
      if (passing !== undefined) break;
      if (target instanceof ParleyError || row.deleted) continue;
      // Wait for the command to be built before moving on. Otherwise later rows would overtake rows that need a file
      // lookup.
      const command = await this.#buildCommand(request, row, target).catch(toParleyError);
      const sequence =
        command instanceof ParleyError
          ? Promise.reject(command)
          : this.#propose(command, row.timeMs).then((commit) => commit.sequence);
      known.set(name, sequence);
      const settled = sequence.then(
        (landed) => void known.set(name, landed),
        (thrown: unknown) => {
          known.delete(name);
          reject(at, toParleyError(thrown));
        },
      );
      const done = settled.finally(() => inFlight.delete(done));
      inFlight.add(done);
      if (inFlight.size >= IN_FLIGHT_MAX) await Promise.race(inFlight);
    }
    await Promise.all(inFlight);
    const rowSequences = rows.map(({ clientMessageId }) => {
      const sequence = known.get(encodeUuid(clientMessageId));
      return typeof sequence === 'number' ? sequence : 0;
    });
    evictOldest(known, KNOWN_MAX);
    await this.#releaseFiles(raw, rows);
    // The caller will resend all the rows, and we recognize the ones that were already imported by their names.
    if (passing !== undefined) throw passing;
    await this.#groups.restrictUsers(raw, request);
    return { refused, rowSequences };
  }

  /** Otherwise, the files of a deleted or edited message would stay until their weekly check. */
  async #releaseFiles(
    conversation: Uint8Array,
    rows: readonly Plain<admin.ImportedRow>[],
  ): Promise<void> {
    for (const { editsMax, targetSequence: changes, clientMessageId } of rows) {
      if (editsMax === undefined) continue;
      const change = { conversation, changes, clientMessageId, mediaIds: [] };
      await runRoutine(reportMediaChange(change), { files: this.#options.media });
    }
  }

  /** Returns the sequence of the row's target, if it has one. Stores any deleted message that the row needs or is. */
  async #resolveTarget(
    raw: Uint8Array,
    request: Plain<admin.ImportRowsRequest>,
    row: Plain<admin.ImportedRow>,
  ): Promise<number | undefined> {
    const known = this.#getSequenceCache(raw);
    const { placeholder, target, targetTimeMs, targetSequence, editsMax } = row;
    if (editsMax !== undefined) await this.#checkChange(raw, row, editsMax);
    if (row.deleted)
      return this.#storeDeleted(
        raw,
        request,
        row,
        targetSequence || (await known.get(encodeUuid(row.clientMessageId))),
      );
    if (targetSequence > 0) return targetSequence;
    if (placeholder === undefined || !row.inThread)
      return this.#findSequence(raw, target, targetTimeMs);
    const { clientMessageId, timeMs } = placeholder;
    const key = `root ${encodeUuid(clientMessageId)}`;
    const root =
      (await known.get(key)) ??
      (await this.#findSequence(raw, target, targetTimeMs)) ??
      (await this.#storeDeleted(
        raw,
        request,
        placeholder,
        placeholder.sequence || (await this.#findSequence(raw, clientMessageId, timeMs)),
      ));
    known.set(key, root);
    return root;
  }

  /** Rejects an edit or a deletion if someone has edited its target since the importer read it. */
  async #checkChange(
    raw: Uint8Array,
    { targetSequence: sequence }: Plain<admin.ImportedRow>,
    editsMax: number,
  ): Promise<void> {
    const request = { conversationId: encodeId('cnv', raw), sequence };
    const [target] = (await this.#options.broker.pages.messages(raw, request)).messages;
    if (target?.deleted !== false || target.editCount > editsMax)
      throw new ParleyError(
        'VERSION_CONFLICT',
        'the message was changed in Parley during the import',
      );
    if (target.content?.message?.origin === undefined)
      throw fieldError('targetSequence', 'an import can edit or delete only imported messages');
  }

  /** Sends a placeholder unless it is already `stored`, and deletes it. */
  async #storeDeleted(
    raw: Uint8Array,
    request: Plain<admin.ImportRowsRequest>,
    { clientMessageId: name, timeMs, senderUserId }: Omit<Plain<admin.ImportedMessage>, 'sequence'>,
    stored: number | undefined,
  ): Promise<number> {
    const { broker, surroundings } = this.#options;
    const caller = resolveCaller(senderUserId, ['act_as', 'import']);
    const send = async (clientMessageId: Uint8Array, content: object): Promise<number> => {
      const body = getCodec(ContentSchema).fromJson(content);
      const prepared = prepareImportedSend(
        request,
        { clientMessageId, caller },
        body,
        surroundings,
      );
      return (await this.#propose(prepared.command(), timeMs)).sequence;
    };
    const sequence =
      stored ?? (await send(name, { message: { text: { body: PLACEHOLDER_TEXT }, silent: true } }));
    this.#getSequenceCache(raw).set(encodeUuid(name), sequence);
    const { conversationId } = request;
    const [message] = (await broker.pages.messages(raw, { conversationId, sequence })).messages;
    if (message?.content?.message?.text?.body === PLACEHOLDER_TEXT)
      await send(deriveUnorderedName(name, 'delete'), { delete: { target: { sequence } } });
    return sequence;
  }

  readonly importFile: ImportHandlers['importFile'] = async (request) => {
    const { media } = this.#options;
    const { ownerUserId: owner, requestId, name, mimeType, sizeBytes, part, data } = request;
    const upload = { requestId, name, mimeType, sizeBytes, kind: '', encrypted: false, parts: [] };
    const opened = await media
      .createMedia(owner, { ...upload, sha256: new Uint8Array(0) })
      .catch((thrown: unknown) => {
        // When shared storage is full, the import must wait or stop instead of skipping all remaining files.
        const isShared = thrown instanceof ParleyError && thrown.details['limit'] !== undefined;
        throw isShared ? new ParleyError('OVERLOADED', thrown.message) : thrown;
      });
    const row = opened.media;
    if (row === undefined || row instanceof Uint8Array) throw mediaRejectedError();
    const { mediaId = '', state, receivedParts = [] } = row;
    const answer = { mediaId, partBytes: PART_BYTES };
    if (state === 'ready') return answer;
    // A retry may resend the last part while the complete file is still being processed.
    if (part > 0 && state === 'uploading') await media.putMediaPart(owner, mediaId, part, data);
    const there = new Set([...receivedParts, part]);
    const all = Array.from({ length: countParts(sizeBytes) }, (_, i) => i + 1);
    const missing = state === 'uploading' ? all.filter((number) => !there.has(number)) : [];
    if (missing.length > 0) return { ...answer, missing };
    const made = await media.completeMedia(owner, mediaId, new Uint8Array(0));
    if (made.state === 'ready') return answer;
    throw made.state === 'processing'
      ? retryError(
          'MEDIA_NOT_READY',
          'the server is still processing a file: run "parley doctor" to check the virus scanner and the file store',
        )
      : mediaRejectedError();
  };

  /** Marks the conversation as read for the members who have only imported rows left to read. */
  readonly endImport: ImportHandlers['endImport'] = async (request) => {
    const { conversationId, timeMs } = request;
    const raw = parseId('cnv', conversationId, 'conversationId');
    const isNew = this.#created.has(this.#getSequenceCache(raw));
    this.#sequenceCaches.delete(hex(raw));
    const state = await this.#options.broker.journal.readState(raw, NEWEST);
    if (state === undefined) return {};
    const { head = 0, epoch = 0 } = state.conversation ?? {};
    const whole = await this.#options.broker.journal.readState(raw, {
      through: 0,
      changesThrough: 0,
    });
    const range = { raw, epoch, head, first: isNew ? head + 1 : state.first };
    const users = (whole?.members ?? []).map(({ user }) => user);
    const members = await listCaughtUpMembers(this.#options.broker, range, users);
    const ids = members.map((user) => parseUserId(encodeId('usr', user), 'members'));
    const hiding = new Set<string>();
    for (let i = 0; i < ids.length; i += PAGE)
      for (const id of await this.#options.identity.findHidingReads(ids.slice(i, i + PAGE)))
        hiding.add(id);
    for (let i = 0; i < members.length; i += IN_FLIGHT_MAX)
      await Promise.all(
        members.slice(i, i + IN_FLIGHT_MAX).map((caller, at) => {
          const marks = { deliveredThrough: head, readThrough: head };
          const hidesReads = hiding.has(ids[i + at] ?? '');
          const kind = COMMAND_KIND.mark;
          const mark = encodeCommand({ kind, timeMs: 0, key: raw, caller, ...marks, hidesReads });
          return this.#propose(mark, timeMs);
        }),
      );
    await this.#groups.finish(raw, request);
    if (request.isDefault) await this.#groups.setDefault(raw, request);
    return {};
  };

  /** Returns the most recent rows from this source, up to two calls' worth. */
  async #readNewestRows(
    raw: Uint8Array,
    tag: Uint8Array,
  ): Promise<readonly { readonly name: Uint8Array; readonly sequence: number }[]> {
    const { pages, journal } = this.#options.broker;
    const newest = await journal.readState(raw, NEWEST);
    const { head = 0, epoch = 0 } = newest?.conversation ?? {};
    const found: { name: Uint8Array; sequence: number }[] = [];
    const first = newest?.first ?? 1;
    const conversationId = encodeId('cnv', raw);
    for (let through = head; through >= first && found.length < 2 * ROWS_MAX; through -= PAGE) {
      // A page may contain fewer rows than requested if the rows are large.
      for (let sequence = Math.max(first - 1, through - PAGE); sequence < through;) {
        const cursor = { epoch, sequence };
        const limit = through - sequence;
        const { rows } = await pages.rows(raw, { conversationId, cursor, limit });
        for (const row of rows) {
          const name = decodeUuid(row.clientMessageId);
          if (name !== undefined && sameBytes(name.subarray(0, tag.length), tag))
            found.push({ name, sequence: row.sequence });
        }
        sequence = rows.at(-1)?.sequence ?? through;
      }
    }
    return found;
  }

  /** Returns undefined if the name is empty or no message has it. */
  async #findSequence(
    raw: Uint8Array,
    target: Uint8Array,
    atTimeMs: number,
  ): Promise<number | undefined> {
    if (target.length === 0) return undefined;
    const known = this.#getSequenceCache(raw).get(encodeUuid(target));
    if (known !== undefined) return Promise.resolve(known).catch(() => undefined);
    const request = { conversationId: encodeId('cnv', raw), atTimeMs, limit: PAGE };
    const { messages } = await this.#options.broker.pages
      .messages(raw, request)
      .catch((thrown: unknown) => {
        // A direct conversation does not exist until its first message.
        if (toParleyError(thrown).reason === 'CONVERSATION_UNKNOWN') return { messages: [] };
        throw thrown;
      });
    const name = encodeUuid(target);
    const sequence = messages.find(({ clientMessageId }) => clientMessageId === name)?.sequence;
    if (sequence !== undefined) this.#getSequenceCache(raw).set(encodeUuid(target), sequence);
    return sequence;
  }

  async #buildCommand(
    request: Plain<admin.ImportRowsRequest>,
    row: Plain<admin.ImportedRow>,
    target: number | undefined,
  ): Promise<Uint8Array> {
    const { surroundings: context, media } = this.#options;
    const { send, caller } = prepareRow(request, row, target, context);
    const retained = retainFiles(send, { owner: caller.userId });
    const command = send.command(await runRoutine(retained, { files: media }));
    // Silent rows do not appear in Activity. Imported messages are already silent.
    if (row.body?.reaction !== undefined)
      command[COMMAND_OFFSET.flags] = (command[COMMAND_OFFSET.flags] ?? 0) | SEND_FLAG.silent;
    return command;
  }

  #propose(command: Uint8Array, timeMs: number): Promise<Commit> {
    setOriginTime(command, timeMs);
    return this.#options.broker.propose(command);
  }

  #getSequenceCache(raw: Uint8Array): SequenceCache {
    const key = hex(raw);
    const cache: SequenceCache = this.#sequenceCaches.get(key) ?? new Map();
    this.#sequenceCaches.delete(key);
    this.#sequenceCaches.set(key, cache);
    evictOldest(this.#sequenceCaches, CONVERSATIONS_MAX);
    return cache;
  }
}

const NEWEST = { through: 2 ** 40 - 2, changesThrough: 2 ** 40 - 1 };

function mediaRejectedError(): ParleyError {
  return new ParleyError(
    'MEDIA_UNKNOWN',
    'the server rejected the file while processing it; its log has the cause',
  );
}

function isTransient(error: ParleyError): boolean {
  const { retry } = getReasonRule(error.reason);
  return retry === 'backoff' || retry === 'wait';
}

function evictOldest(map: Map<string, unknown>, max: number): void {
  for (const key of map.keys()) {
    if (map.size <= max) return;
    map.delete(key);
  }
}
