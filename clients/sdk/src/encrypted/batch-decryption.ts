/**
 * Decrypts the part of a sync batch that belongs to one conversation, and rewrites it into what the server would have
 * sent if it could read the content. Messages have all known changes applied, and the rows that made those changes are
 * replaced with empty placeholders. Changes to messages outside the batch become separate events.
 */
import type { Span } from '../log/ranges.ts';
import type {
  Body,
  ConversationId,
  ConversationResource,
  LossCause,
  Message,
  Sequence,
} from '../protocol/contract.ts';
import type { EncryptionPort, Readers, SealedRow } from '../e2ee/e2ee-interface.ts';
import type { CacheTable, StorePut } from '../storage/store-port.ts';
import type { SyncEvent } from '../sync/sync-machine.ts';
import { getContent, type CountedItem, type Item, toMessage, put } from './batch-items.ts';
import { getEditRows, type MessageChanges, withChanges, withLaterChanges } from './changes.ts';
import { sanitizeBody, isMemberContent, NO_ROW } from './sanitize-content.ts';
import {
  isPlaintextChange,
  isPlaintextHistory,
  markPlaintext,
  updateBoundary,
  recordCachedPlaintext,
} from './plaintext-history.ts';
import { getReadersFrom, recordRetainedReaders, recordMemberChange } from './readers.ts';
import {
  removeReferences,
  getLocalFields,
  countMentions,
  recordGroupInfo,
  recordNewcomer,
  recordOrphanedEdits,
  recordPin,
  recordResent,
  recordUndecrypted,
  markSeen,
  markWaiting,
  type SealedRecord,
} from './sealed-records.ts';
import type { EncryptionContext } from './encryption-interface.ts';
import { toSpans, StoredChanges } from './stored-changes.ts';
import { MentionTracker } from './mention-tracker.ts';

export interface BatchDecryptionOptions {
  readonly context: EncryptionContext;
  readonly id: ConversationId;
  readonly record: SealedRecord;
  /** True if the contents of the log and the cache are no longer valid. */
  readonly isVoid: boolean;
  /** True if the batch reveals a restore from backup. The stored changes and the last message may then refer to lost rows. */
  readonly isNewEpoch: boolean;
  readonly decryptRows: (
    ...request: Parameters<EncryptionPort['open']>
  ) => Promise<ReadonlyMap<Sequence, Body | undefined>>;
  readonly getReaders: () => Promise<Readers | undefined>;
}

/** A message with all changes applied is treated as newer than any page. */
const AS_OF = Number.MAX_SAFE_INTEGER;

export class BatchDecryption {
  readonly items: Item[] = [];
  readonly counted: CountedItem[] = [];
  /** Messages that were deleted for everyone. */
  readonly gone: Span[] = [];
  /** Messages that are hidden for this user only. */
  readonly hidden: Span[] = [];
  /** Events to process after the batch. */
  readonly events: SyncEvent[] = [];
  /** The rows that were decrypted in this batch. */
  readonly opened: Set<Sequence> = new Set();
  readonly #options: BatchDecryptionOptions;
  readonly #changes: StoredChanges;
  /** Rows sent by this device, which already has their content. */
  readonly #sentRows = new Set<Sequence>();
  readonly #mentions: MentionTracker;
  #isTouched = false;

  constructor(options: BatchDecryptionOptions) {
    this.#options = options;
    this.#mentions = new MentionTracker(options);
    this.#changes = new StoredChanges(options.context.store, options.id);
  }

  async run(): Promise<readonly StorePut<CacheTable>[]> {
    const { context, id, record, isVoid } = this.#options;
    const log = context.client.getLog(id);
    const { listedMentions } = record;
    if (!isVoid) markSeen(record, log);
    recordCachedPlaintext(record, isVoid ? undefined : log);
    updateBoundary(record, {
      known: isVoid ? undefined : log?.resource,
      counted: this.counted,
      items: this.items,
    });
    const kept = this.items.filter((item) => !isPlaintextChange(record, item));
    this.items.splice(0, this.items.length, ...kept);
    this.#recordMetadata();
    await this.#decrypt();
    const targets = await this.#recordChanges();
    for (const item of this.items) this.#applyChanges(item, targets);
    if (!isVoid) await this.#updateCached(targets);
    await this.#dropDeleted();
    if (record.listedMentions !== listedMentions) this.#isTouched = true;
    if (this.#isTouched && log !== undefined) {
      const { above = 0, head, since } = log.unread;
      const readThrough = since.find(({ sequence }) => sequence < head)?.sequence ?? above;
      log.resource = { ...log.resource, ...this.#getLocalFields(log.resource) };
      log.unread = { ...log.unread, mentions: countMentions(record, { readThrough, head }) };
      this.events.push({ is: 'read', conversationId: id, sequence: 0 });
    }
    this.#addLocalCounts();
    this.#markPlaintext();
    return this.#changes.getPuts();
  }

  #getLocalFields(resource: ConversationResource): Partial<ConversationResource> {
    const { context, record } = this.#options;
    const readersFrom = getReadersFrom(record, resource, context.client.me());
    const isRelevant = readersFrom > 0 || resource.readersFrom !== undefined;
    return { ...getLocalFields(record), ...(isRelevant && { readersFrom }) };
  }

  #markPlaintext(): void {
    const { context, id, record } = this.#options;
    for (const { resource } of this.counted)
      if (resource !== undefined) markPlaintext(resource, record);
    const log = context.client.getLog(id);
    // This no-op event makes the views rebuild `info`.
    if (log !== undefined && markPlaintext(log.resource, record))
      this.events.push({ is: 'read', conversationId: id, sequence: 0 });
  }

  /**
   * Drops the changes to deleted messages, and queues their edits for deletion on the server if this user is allowed to
   * delete them.
   */
  async #dropDeleted(): Promise<void> {
    const { context, id, record } = this.#options;
    const role = context.client.getLog(id)?.resource.me?.role;
    const isAdmin = role === 'owner' || role === 'admin';
    const isLeft = (row: Sequence): boolean =>
      this.gone.every(({ from, through }) => row < from || row > through);
    for (const span of this.gone)
      for (const [by, changes] of await this.#changes.remove(span))
        if (isAdmin || by === context.client.me())
          recordOrphanedEdits(record, getEditRows(changes));
    if (record.orphanedEdits) record.orphanedEdits = record.orphanedEdits.filter(isLeft);
    for (const span of this.hidden) await this.#changes.remove(span);
    for (const span of [...this.gone, ...this.hidden]) removeReferences(record, span);
  }

  /**
   * Records the metadata that can be read from each row without decrypting it. Rows sent by this device arrive without
   * content, because the device already has it.
   */
  #recordMetadata(): void {
    const { context, record } = this.#options;
    const { client } = context;
    for (const item of this.items) {
      const { row } = item;
      if (item.at === 'body' && row.body === undefined && row.senderUserId === client.me()) {
        const own = client.outbox.getBody(row.clientMessageId ?? '');
        if (own !== undefined) row.body = own;
        if (own !== undefined) this.#sentRows.add(row.sequence);
      } else if (!isPlaintextHistory(record, row.sequence)) this.#rejectPlaintext(item);
      // Replies raise a plaintext root's version, which must stay below the versions of its encrypted changes.
      else if (row.changeSequence !== undefined)
        row.changeSequence = Math.min(row.changeSequence, record.encryptedFrom ?? 0);
      const content = getContent(item);
      const isCommit = content?.sealed?.kind === 'commit';
      const { change = 'added', by = row.senderUserId ?? '' } = content?.member ?? {};
      const changesMembers =
        content?.created !== undefined || (content?.member !== undefined && change !== 'role');
      if (isCommit) record.mlsCommit = Math.max(record.mlsCommit, row.sequence);
      if (isCommit || changesMembers) record.mlsEpoch = Math.max(record.mlsEpoch, row.sequence);
      const isComing = content?.member !== undefined && ['added', 'joined'].includes(change);
      if (isComing) recordNewcomer(record, row.sequence, by);
      if (content?.member !== undefined && !isPlaintextHistory(record, row.sequence)) {
        recordMemberChange(record, row.sequence, content.member);
        this.#isTouched = true;
      }
      const target = content?.delete?.target.sequence;
      if (target !== undefined) this.gone.push({ from: target, through: target });
      if (content?.trim !== undefined) {
        const { from = 0, through = from } = content.trim;
        this.gone.push({ from, through });
      }
      if (row.deleted === true) this.gone.push({ from: row.sequence, through: row.sequence });
    }
  }

  /** Members encrypt everything they send, so a plaintext row that claims to be from a member was written by the server. */
  #rejectPlaintext({ row, at, isOwn, isPreview }: Item): void {
    const body = row[at];
    if (isOwn === true || body === undefined || !isMemberContent(body)) return;
    const last = this.#getLastMessage();
    const isHeld = isPreview === true && last?.sequence === row.sequence;
    row[at] = isHeld && last.content !== undefined ? last.content : NO_ROW;
  }

  #getLastMessage(): Message | undefined {
    const { context, id, isNewEpoch } = this.#options;
    return isNewEpoch ? undefined : context.client.getLog(id)?.resource.lastMessage;
  }

  async #decrypt(): Promise<void> {
    const { id, decryptRows } = this.#options;
    const last = this.#getLastMessage();
    const rows = new Map<Sequence, SealedRow>();
    for (const { row, at } of this.items) {
      const sealed = row[at]?.sealed;
      if (sealed === undefined) continue;
      // The conversation list keeps returning the same last message, so reuse the decrypted copy.
      const isHeld = last?.sequence === row.sequence && last.content?.message !== undefined;
      // The sender's own copy has only a guess of the timer that the server applied.
      if (isHeld && last.content.message.expireAfterMs === (sealed.expireAfterMs || undefined))
        row[at] = { message: last.content.message };
      else {
        const { sequence, timeMs, senderUserId, clientMessageId } = row;
        const known = { sequence, timeMs, senderUserId, clientMessageId, sealed };
        rows.set(sequence, JSON.parse(JSON.stringify(known)) as SealedRow);
      }
    }
    if (rows.size === 0) return;
    const ascending = [...rows.values()].sort((a, b) => a.sequence - b.sequence);
    const causes = new Map<Sequence, LossCause>();
    const contents = await this.#withRetainedReaders(
      await decryptRows(id, ascending, (sequence, cause) => causes.set(sequence, cause)),
    );
    const hasRestart = ascending.some(({ sealed }) => sealed.kind === 'commit' && !sealed.previous);
    const processedThrough = (hasRestart && (await this.#options.getReaders())?.commit) || 0;
    for (const item of this.items) {
      const { row, at } = item;
      const sealed = row[at]?.sealed;
      if (sealed === undefined) continue;
      const content = contents.get(row.sequence);
      const lost = causes.get(row.sequence);
      if (lost !== undefined) row[at] = { sealed: { ...sealed, lost } };
      if (content === undefined) this.#markWaiting(item, sealed);
      else {
        this.opened.add(row.sequence);
        const { secured } = content;
        if (sealed.kind !== 'commit') row[at] = sanitizeBody(content, sealed);
        else row[at] = secured === undefined ? NO_ROW : { secured };
        if (content.areMentionsListed === true) this.#mentions.trackListed(row, row[at] ?? {});
        // A user whose keys have changed, or who had to re-create the group, may have missed the name. After a commit
        // that this device cannot process, sending the name would re-create the group again, without the repair's limit.
        const isUsableRestart = !sealed.previous && row.sequence <= processedThrough;
        if (sealed.kind === 'commit' && (secured?.changed !== undefined || isUsableRestart))
          recordNewcomer(this.#options.record, row.sequence, row.senderUserId ?? '');
        // Make this version newer than the encrypted one, which may be cached.
        row.changeSequence = row.sequence + 1;
      }
    }
  }

  /** Reports a user as added if the timeline shows that they left, but the newest commit keeps them in the tree. */
  async #withRetainedReaders(
    contents: ReadonlyMap<Sequence, Body | undefined>,
  ): Promise<ReadonlyMap<Sequence, Body | undefined>> {
    const { context, record, getReaders } = this.#options;
    const hasCommit = this.items.some((item) => getContent(item)?.sealed?.kind === 'commit');
    if (!hasCommit || record.memberships === undefined) return contents;
    const tree = await getReaders();
    const notice = tree && contents.get(tree.commit);
    if (tree === undefined || notice === undefined) return contents;
    const kept = recordRetainedReaders(record, tree).filter((user) => user !== context.client.me());
    if (kept.length === 0) return contents;
    const added = [...new Set([...(notice.secured?.added ?? []), ...kept])];
    return new Map(contents).set(tree.commit, { secured: { ...notice.secured, added } });
  }

  /** Handles a row whose key is not available yet. Messages are shown as `waiting`, and other kinds of row are hidden. */
  #markWaiting(item: Item, sealed: NonNullable<Body['sealed']>): void {
    const { row, at } = item;
    markWaiting(this.#options.record, row.sequence);
    // The decrypted copy must be newer, whichever version the server reports.
    delete row.changeSequence;
    if (sealed.countable === true) {
      // The log may hold back a pushed row until earlier rows arrive. Cache the row so that it can be found when its
      // key arrives.
      if (at === 'body') this.#emitMessage(toMessage(item));
      return;
    }
    const { ciphertext: _ciphertext, welcome: _welcome, ...rest } = sealed;
    // Commits can be large, so drop the ciphertext and fetch it again if needed.
    const content = { ...NO_ROW, sealed: sealed.kind === 'commit' ? rest : sealed };
    if (at === 'content') row.content = content;
    else {
      row.body = NO_ROW;
      this.#emitMessage({ ...toMessage(item), content });
    }
  }

  /** Records the changes that members made and returns the affected messages. */
  async #recordChanges(): Promise<ReadonlySet<Sequence>> {
    const { context } = this.#options;
    const targets = new Set<Sequence>();
    const aimed: { readonly item: Item; readonly body: Body; readonly target: Sequence }[] = [];
    for (const item of this.items) {
      const body = getContent(item);
      const target = body?.edit?.target.sequence ?? body?.reaction?.target.sequence ?? 0;
      if (body !== undefined && target > 0) aimed.push({ item, body, target });
      if (body !== undefined) this.#recordExtras(item, body);
    }
    const messages = this.items.filter((item) => getContent(item)?.message !== undefined);
    const wanted = [
      ...aimed.map((each) => each.target),
      ...messages.map(({ row }) => row.sequence),
    ];
    if (!this.#options.isNewEpoch) await this.#changes.load(toSpans(wanted));
    for (const { item, body, target } of aimed) {
      const { row, at } = item;
      const by = row.senderUserId ?? context.client.me();
      // A change can only target an earlier row.
      const isOfHistory = isPlaintextHistory(this.#options.record, target);
      if (target < row.sequence && this.#changes.take(target, by, { ...row, body, isOfHistory }))
        targets.add(target);
      row[at] = NO_ROW;
    }
    return targets;
  }

  /** Records pins and the group name. In unencrypted conversations, the server provides these. */
  #recordExtras({ row, at }: Item, body: Body): void {
    const { context, record } = this.#options;
    const { sequence, senderUserId } = row;
    const me = context.client.me();
    const pinned = body.pin?.target.sequence;
    if (pinned !== undefined) {
      recordPin(record, pinned, body.pin?.op === 'remove' ? 0 - sequence : sequence);
      row[at] = NO_ROW;
      this.#isTouched = true;
    }
    const { update } = body;
    if (update !== undefined && (this.opened.has(sequence) || this.#sentRows.has(sequence))) {
      if (recordGroupInfo(record, sequence, update)) this.#isTouched = true;
      if (update.needsInfo) recordNewcomer(record, sequence, senderUserId ?? me);
      if (update.undecrypted !== undefined) {
        recordUndecrypted(
          record,
          { row: sequence, userId: senderUserId ?? me },
          update.undecrypted,
        );
        this.#isTouched = true;
      }
      if (update.fields?.length === 0) row[at] = NO_ROW;
    }
    if (body.message?.resendOf !== undefined) {
      recordResent(record, senderUserId ?? me, body.message.resendOf);
      this.#isTouched = true;
    }
  }

  #applyChanges(item: Item, targets: ReadonlySet<Sequence>): void {
    const message = toMessage(item);
    if (message.content?.message === undefined) return;
    const { sequence } = message;
    const current = this.#withChanges(message, this.#changes.of(sequence));
    put(item, current);
    const event = this.opened.has(sequence)
      ? 'decrypted'
      : targets.has(sequence)
        ? 'changed'
        : 'known';
    // Pushed rows are already counted when they arrive.
    if (this.#mentions.track(current, event) && item.at === 'content') this.#isTouched = true;
  }

  #withChanges(message: Message, changes: MessageChanges): Message {
    const { context, record } = this.#options;
    const apply = isPlaintextHistory(record, message.sequence) ? withLaterChanges : withChanges;
    return apply(message, changes, context.client.me());
  }

  /** Applies changes to messages that are in the cache but not in the batch. */
  async #updateCached(targets: ReadonlySet<Sequence>): Promise<void> {
    const { context, id } = this.#options;
    for (const { from, through } of toSpans(targets)) {
      const range = { from: [id, from], through: [id, through] };
      for (const { value } of await context.store.readCache('messages', range)) {
        const held = value as Message;
        const { sequence, deleted } = held;
        if (!targets.has(sequence)) continue;
        // The device's clock may be wrong, so an expiry does not delete edits on the server.
        if (deleted === true)
          (held.expired ? this.hidden : this.gone).push({ from: sequence, through: sequence });
        else {
          const current = this.#withChanges(held, this.#changes.of(sequence));
          if (this.#mentions.track(current, 'changed')) this.#isTouched = true;
          this.#emitMessage(current);
        }
      }
    }
  }

  #emitMessage(message: Message): void {
    this.events.push({
      is: 'page',
      conversationId: this.#options.id,
      answer: { messages: [message], asOf: AS_OF },
      covers: {},
      done: () => undefined,
    });
  }

  /** Augments the server's data with the counts and fields that only this device knows. */
  #addLocalCounts(): void {
    const { context, id, record } = this.#options;
    const { name = '', description = '' } = context.client.getLog(id)?.resource ?? {};
    for (const { resource, marks } of this.counted) {
      // If the group was created on this device, its name is known before the row arrives. If encryption was turned on
      // later, the group keeps its plaintext name until a member renames it.
      const isNameSecret = resource?.kind === 'group' && (record.encryptedFrom ?? 0) === 0;
      const about = isNameSecret ? { name, description } : {};
      if (resource !== undefined) Object.assign(resource, about, this.#getLocalFields(resource));
      const { head, me } = resource ?? {};
      // Another device may have hidden these messages.
      const hidden = new Set(me?.hidden);
      record.mentions = record.mentions.filter((sequence) => !hidden.has(sequence));
      if (me !== undefined && resource !== undefined)
        resource.me = {
          ...me,
          mentionCount: countMentions(record, { ...me, ...(head === undefined ? {} : { head }) }),
        };
      if (marks !== undefined) marks.mentionCount = countMentions(record, marks);
    }
  }
}
