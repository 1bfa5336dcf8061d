/**
 * Performs the side effects of an applied entry outside the state machines. It first updates the hot tail, heads,
 * journal, courier, overlays and erasures. On the leader, it then sends the response and the frames to gateways.
 * This is the only place that sends command responses, because it is the first point at which the entry is both durable
 * and applied.
 */
import { toDataView } from '../../../core/bytes.ts';
import type { AccessChange } from '../../../core/commands/access-changes.ts';
import { decodeCommand } from '../../../core/commands/command-codec.ts';
import {
  COMMAND_HEADER_BYTES,
  COMMAND_KIND,
  commandKey,
  commandKind,
  readTimestamp,
} from '../../../core/commands/command.ts';
import { encodeId } from '../../../core/ids.ts';
import { encodeAccountEvent } from '../../../core/wire/link-payload.ts';
import { isMessage, redactRow, RowView } from '../../../core/commands/row.ts';
import type { AccountApplyResult } from '../../account/contract.ts';
import type {
  ApplyResult,
  ConversationMachine,
  ConversationView,
  RegisterChange,
  ThreadChange,
} from '../../conversation/contract.ts';
import type { FeedHistory } from '../../fanout/feed-history.ts';
import type { PushOrigin, Planner } from '../../fanout/planner.ts';
import type { Responder, CommitResponse, PendingResponses } from '../commands/pending-responses.ts';
import type { Erasures } from '../flush/erasures.ts';
import type { HeldRows } from '../flush/held-rows.ts';
import type { AccessJournal } from '../journal/access-journal.ts';
import { COURIER, type Courier } from '../journal/courier.ts';
import type { Heads } from '../journal/heads.ts';
import type { HeldCommits } from '../journal/held-commits.ts';
import type { JournalBuilder } from '../journal/journal-builder.ts';
import type { GroupCounts } from '../links/group-counts.ts';
import type { BlockCache } from '../rows/block-cache.ts';
import { findBucket } from '../rows/block-reads.ts';
import type { HotTail } from '../rows/hot-tail.ts';
import type { EvictedThreads } from '../rows/evicted-threads.ts';
import type { Overlays } from '../rows/overlays.ts';
import { toRetentionEntry, type ExpiryIndex } from '../trims/expiry-index.ts';
import type { TrimmedRows } from '../trims/trimmed-overlays.ts';
import { THREAD_INDEX_SEQUENCE } from '../../conversation/thread-index.ts';
import { sendThreadUpdates } from '../../fanout/thread-updates.ts';
import type { ChannelIndex } from './channel-index.ts';
import type { GroupIndex } from './group-index.ts';

interface ShardEffectsOptions {
  readonly shard: number;
  readonly machine: ConversationMachine;
  readonly heads: Heads;
  readonly journal: JournalBuilder;
  readonly access: AccessJournal;
  readonly overlays: Overlays;
  readonly evictedThreads: EvictedThreads;
  readonly erasures: Erasures;
  readonly held: HeldRows;
  readonly due: ExpiryIndex;
  readonly channels: ChannelIndex;
  readonly groups: GroupIndex;
  /** Rows trimmed since the last flush. */
  readonly trimmed: TrimmedRows[];
  readonly courier: Courier;
  readonly heldCommits: HeldCommits;
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  readonly planner: Planner;
  readonly history: FeedHistory;
  readonly counts: GroupCounts;
}

export class ShardEffects {
  readonly #options: ShardEffectsOptions;
  /** Reused for every response. This is safe because each `Responder` reads it synchronously. */
  readonly #response: CommitResponse;
  /** `index` identifies the entry whose effects are being performed. */
  readonly #origin: { shard: number; epoch: number; index: number };
  rows = 0;
  /** The messages that this replica applied as the leader, so that a sum over all replicas counts each once. */
  messages = 0;

  constructor(options: ShardEffectsOptions) {
    this.#options = options;
    this.#origin = { shard: options.shard, epoch: options.machine.settings.epoch, index: 0 };
    this.#response = {
      shard: options.shard,
      key: new Uint8Array(0),
      sequence: 0,
      timeMs: 0,
      replayed: false,
      queued: 0,
      index: 0,
      head: 0,
    };
  }

  /**
   * Whether gateways are notified of applied entries. Only the leader notifies them. Entries replayed at startup have
   * already been sent, and resending them would make it look to clients as if the log had gone backward. A gateway
   * that missed those entries receives them when it resumes the feed.
   */
  isPlanning = false;

  /** The origin for pushes that do not result from applying an entry. */
  get place(): PushOrigin {
    return { ...this.#origin, index: 0 };
  }

  /** Called when the settings entry is applied. Subsequent frames carry its epoch. */
  applySettings(): void {
    this.#origin.epoch = this.#options.machine.settings.epoch;
  }

  /** `due` holds the pending response for this entry, if the entry was proposed locally. */
  applyConversation(
    index: number,
    command: Uint8Array,
    applied: ApplyResult,
    due: PendingResponses | undefined,
  ): void {
    const { machine, journal, planner, history, heldCommits } = this.#options;
    if (due?.answerer !== undefined && due.request !== 0)
      due.answerer = heldCommits.wrap(due.answerer, command, applied);
    this.#origin.index = index;
    journal.recordEntry(index);
    if (applied.access !== undefined) this.#recordAccess(index, command, applied.access);
    const { row, registers, thread } = applied;
    const changesMore = registers !== undefined || applied.resourceChanged === true;
    const needsView = due !== undefined || changesMore || (applied.overlay ?? thread) !== undefined;
    const read = row === undefined ? undefined : this.#appendRow(index, applied, row);
    history.recordConversation(index, applied, read?.sequence ?? 0);
    const view = needsView || row !== undefined ? machine.view(applied.conversation) : undefined;
    if (applied.overlay !== undefined && view !== undefined) this.#applyOverlay(applied, view);
    if (thread !== undefined) this.#applyThread(applied.conversation, thread);
    if (applied.trimmed !== undefined && view !== undefined) this.#applyTrim(applied, view);
    if (applied.due !== undefined)
      this.#options.due.set({ conversation: applied.conversation, ...applied.due }, true);
    if (applied.notDue !== undefined)
      this.#options.due.set({ conversation: applied.conversation, ...applied.notDue }, false);
    if (applied.keeps !== undefined)
      this.#options.due.set(toRetentionEntry(applied.conversation), applied.keeps);
    if (applied.listingChanged === true || applied.resourceChanged === true)
      this.#updateListing(applied);
    // Creating or deleting a group reports its members.
    if (view !== undefined && (applied.resourceChanged === true || applied.members !== undefined))
      this.#options.groups.update(view);
    if (view !== undefined && changesMore) this.#applyRegisters(index, applied, view);
    if (view === undefined || read === undefined) {
      this.#respond(applied, view, due, 0);
    } else {
      this.#deliver(applied, view, read, due);
    }
    if (view === undefined || !this.isPlanning) return;
    if (thread !== undefined) sendThreadUpdates(planner, this.#origin, view, thread);
    if (applied.resourceChanged === true) planner.broadcastConversation(this.#origin, view);
    if (registers !== undefined)
      for (const change of registers) planner.sendRegisterChange(this.#origin, view, change);
  }

  /**
   * Before the row is delivered, new members are sent the conversation's full state and the sender is sent a commit
   * acknowledgment, unless that is held (held-commits.ts).
   */
  #deliver(
    applied: ApplyResult,
    view: ConversationView,
    row: RowView,
    due: PendingResponses | undefined,
  ): void {
    const { planner, counts, shard } = this.#options;
    if (
      applied.overlay !== undefined &&
      (applied.overlay.erased || applied.changesMentions === true)
    )
      counts.onDelete(shard, applied.conversation, applied.overlay.sequence, this.isPlanning);
    if (!this.isPlanning) {
      this.#respond(applied, view, due, 0);
      return;
    }
    if (applied.members !== undefined) planner.sendMemberships(this.#origin, view, applied.members);
    planner.sendMentions(this.#origin, view, row.bytes);
    const queued = planner.gather(view, row.sender);
    this.#respond(applied, view, due, queued);
    planner.deliver(this.#origin, view, row.bytes, view.head);
  }

  #recordAccess(index: number, command: Uint8Array, changes: readonly AccessChange[]): void {
    const { machine, access } = this.#options;
    const conversation = commandKey(command);
    const { createTimeMs = 0, lastTimeMs = 0, applicationId } = machine.view(conversation) ?? {};
    access.add({
      conversationId: encodeId('cnv', conversation),
      ...{ createTimeMs, epoch: machine.settings.epoch, index, changes },
      ...(applicationId ? { applicationId } : {}),
      // A command that a quarantine kept has an old timestamp, and an imported row has its original time.
      timeMs: Math.max(lastTimeMs, readTimestamp(toDataView(command))),
    });
  }

  #updateListing({ conversation, listingChanged }: ApplyResult): void {
    const view = this.#options.machine.view(conversation);
    if (view !== undefined && (listingChanged === true || view.properties.channel))
      this.#options.channels.update(view);
  }

  applyAccount(index: number, user: Uint8Array, applied: AccountApplyResult): void {
    const { journal, planner, history } = this.#options;
    journal.recordEntry(index);
    if (applied.is === 'none') return;
    this.#origin.index = index;
    if (applied.is !== 'session-revoked') {
      const joinSequence = applied.is === 'joined' ? Math.max(1, applied.sequence) : 0;
      const change = { user, conversation: applied.conversation, joinSequence };
      history.recordDirectoryChange(index, change);
      if (this.isPlanning) planner.sendDirectoryChange(this.#origin, change);
      return;
    }
    const { session } = applied;
    history.recordRevocation(index, { user, session });
    if (!this.isPlanning) return;
    planner.sendAccountEntry(
      this.#origin,
      user,
      encodeAccountEvent({ is: 'session-revoked', session }),
    );
  }

  /** Completes an entry that a quarantine keeps from the state machines. A kept revocation still closes its connections. */
  applyUnchanged(index: number, command: Uint8Array, due: PendingResponses | undefined): void {
    const user = Uint8Array.from(commandKey(command));
    if (commandKind(command) === COMMAND_KIND.accountSessionRevoked) {
      const session = Uint8Array.from(command.subarray(COMMAND_HEADER_BYTES));
      this.applyAccount(index, user, { is: 'session-revoked', user, session, accountSequence: 0 });
    } else this.#options.journal.recordEntry(index);
    if (due !== undefined) this.respondToAccount(index, user, { is: 'none' }, due);
  }

  /** The courier is currently the only consumer of the journal. */
  applyConsumed(index: number, command: Uint8Array): void {
    this.#options.journal.recordEntry(index);
    const decoded = decodeCommand(command);
    if (decoded.kind === COMMAND_KIND.consumed && decoded.consumer === COURIER)
      this.#options.courier.applyCursors(decoded.cursors, index);
  }

  /** An account command does not create a row, so the response contains the command's position in the account log instead. */
  respondToAccount(
    index: number,
    user: Uint8Array,
    applied: AccountApplyResult,
    due: PendingResponses,
  ): void {
    const answer = this.#response;
    answer.key = user;
    answer.index = index;
    answer.sequence = applied.is === 'none' ? 0 : applied.accountSequence;
    answer.timeMs = 0;
    answer.replayed = applied.is === 'none';
    answer.queued = 0;
    answer.head = 0;
    const { answerer } = due;
    due.answerer = undefined;
    answerer?.onCommit(due.request, answer);
  }

  #appendRow(index: number, applied: ApplyResult, row: Uint8Array): RowView {
    const { shard, hotTail, heads, journal, courier } = this.#options;
    const { conversation } = applied;
    const read = new RowView(row);
    const { sequence, ordinal, timeMs } = read;
    this.rows++;
    if (this.isPlanning && isMessage(read)) this.messages++;
    hotTail.append(shard, conversation, sequence, row);
    heads.recordChange(conversation, { index, head: sequence, ordinal, timeMs });
    journal.addRow(index, conversation, read);
    const { dueMs } = read;
    if (dueMs > 0) this.#options.due.set({ conversation, sequence, dueMs }, true);
    if (applied.members === undefined) return read;
    for (const { user, joined, sequence: at } of applied.members) {
      const change = { conversation, user, joined, sequence: at, index };
      journal.addMembership(change);
      courier.onChange(change);
    }
    return read;
  }

  #respond(
    applied: ApplyResult,
    view: ConversationView | undefined,
    due: PendingResponses | undefined,
    queued: number,
  ): void {
    const answerer: Responder | undefined = due?.answerer;
    if (due === undefined || answerer === undefined) return;
    due.answerer = undefined;
    const { answer } = applied;
    if (answer.is === 'refused') {
      const { reason, message, details } = answer;
      const retryAfterMs = Number(details['retryAfterMs'] ?? 0) || undefined;
      answerer.refused(due.request, { reason, message, details, retryAfterMs });
      return;
    }
    const commit = this.#response;
    commit.key = applied.conversation;
    commit.index = this.#origin.index;
    commit.sequence = answer.sequence;
    commit.timeMs = answer.timeMs;
    commit.replayed = answer.replayed;
    commit.queued = queued;
    commit.head = view?.head ?? 0;
    answerer.onCommit(due.request, commit);
  }

  #applyOverlay(applied: ApplyResult, view: ConversationView): void {
    const { overlays } = this.#options;
    const { conversation, overlay } = applied;
    if (overlay === undefined) return;
    const { sequence: target, value, erased } = overlay;
    const changeSequence = view.head;
    overlays.set({ conversation, target, value, erased, changeSequence });
    if (!erased) return;
    for (const sequence of [target, ...(overlay.editSequences ?? [])])
      this.#erase(applied, sequence, view);
  }

  #applyThread(conversation: Uint8Array, thread: ThreadChange): void {
    const { overlays } = this.#options;
    const { root, overlay, changeSequence, index } = thread;
    const shared = { conversation, erased: false };
    overlays.set({ ...shared, target: root, value: overlay, changeSequence });
    // Readers request the changes above some position, so they never see position 0.
    overlays.set({ ...shared, target: THREAD_INDEX_SEQUENCE, value: index, changeSequence: 0 });
    for (const entry of thread.evicted)
      this.#options.evictedThreads.set({ ...entry, conversation });
  }

  #applyTrim(applied: ApplyResult, view: ConversationView): void {
    const { conversation, trimmed } = applied;
    if (trimmed === undefined) return;
    const { from, through } = trimmed;
    this.#options.overlays.drop(conversation, from, through);
    this.#options.evictedThreads.drop(conversation, through);
    this.#options.trimmed.push({ conversation, from, through });
    for (let sequence = from; sequence <= through; sequence++) this.#erase(applied, sequence, view);
  }

  /** Erases the body from memory immediately. It is erased from the stored block on the next flush. */
  #erase(applied: ApplyResult, sequence: number, view: ConversationView): void {
    const { hotTail, cache, erasures, held } = this.#options;
    const { conversation, isHeld = false } = applied;
    cache.invalidate(conversation);
    const tail = hotTail.getTail(conversation);
    const row = hotTail.getRow(conversation, sequence);
    if (row !== undefined) {
      if (isHeld) held.add({ conversation, sequence, row });
      hotTail.replace(conversation, sequence, redactRow(row));
    }
    const isWritten = tail === undefined || sequence <= tail.cut;
    if (!isWritten) return;
    const { bucket } = findBucket(view.buckets, sequence);
    erasures.add({ conversation, sequence, bucket, isHeld: isHeld && row === undefined });
  }

  #applyRegisters(index: number, applied: ApplyResult, view: ConversationView): void {
    const { heads, journal, counts, shard } = this.#options;
    const { conversation } = applied;
    let isShared = applied.resourceChanged === true && applied.row === undefined;
    for (const change of applied.registers ?? NO_CHANGES) {
      journal.addRegister(index, conversation, change.user, view.head);
      heads.recordUserChange(conversation, change.user, index);
      if (change.what !== 'marks') continue;
      if (view.kind === 'direct') isShared = true;
      else counts.onMarker(shard, conversation);
    }
    if (!isShared) return;
    const { head, messageCount: ordinal, lastTimeMs: timeMs } = view;
    heads.recordChange(conversation, { index, head, ordinal, timeMs });
    journal.addChange(index, conversation, { head, ordinal, timeMs });
  }
}

const NO_CHANGES: readonly RegisterChange[] = [];
