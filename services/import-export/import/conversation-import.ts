/** Sends one conversation's new messages, and the changes to its stored ones, in batches. */
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import type { SkipInfo, SourceFile } from '../contract.ts';
import { OVER_LIMIT, type ConversationTally } from './conversation-tally.ts';
import { EARLY_REPLIES_MAX, EarlyReplies } from './early-replies.ts';
import { uploadFile, type UploadResult, type UploadOptions } from './file-upload.ts';
import { sendItems, type PendingItem } from './item-import.ts';
import { digestVersions, matchMessages, type MatchedMessage } from './merge/match-messages.ts';
import { MessageMerger } from './merge/message-merger.ts';
import { MissingMessages } from './merge/missing-messages.ts';
import {
  isDeletedByImport,
  type StoredHistory,
  type StoredMessage,
} from './merge/stored-history.ts';
import { resolveKeys, type KeyResolver } from './message-content.ts';
import {
  buildRows,
  type MessageContext,
  type MessageTarget,
  type PendingMessage,
  type Row,
} from './message-rows.ts';
import type { ParsedHistory } from './read-history.ts';
import { deriveUnorderedName, ROWS_MAX } from '../row-names.ts';
import type { PlacedMessage } from './spool.ts';
import { ThreadPlanner } from './thread-planner.ts';

export interface JoiningMember {
  readonly userId: string;
  readonly role: string;
  /** The member can read messages sent after this time. */
  readonly joinTimeMs: number;
  /** For an owner, the retention period to set once they have joined. */
  readonly keepMs?: number;
}

interface ConversationImportOptions extends UploadOptions, KeyResolver {
  readonly history: ParsedHistory;
  readonly key: string;
  readonly to: { readonly conversationId: string; readonly directUserIds: readonly string[] };
  readonly stored: StoredHistory;
  readonly tally: ConversationTally;
  /** Sorted by time. */
  readonly joining: readonly JoiningMember[];
  readonly getImportBotId: () => Promise<string>;
}

/** A message whose sequence is needed, because something refers to it or its thread has followers. */
interface WantedMessage extends Pick<PlacedMessage, 'id' | 'where' | 'followers' | 'unfollowers'> {
  readonly target: MessageTarget;
}

/** Each removal takes two commits in turn. */
const RESTRICTIONS_AT_ONCE = 100;
const CHARS_MAX = 1_000_000;
/**
 * Limitation: chosen so that a request stays under the server's 16 MiB limit, even with a full batch and three bytes per
 * character.
 */
const MESSAGE_CHARS_MAX = 4_000_000;
const EXPIRED = 'messages that are past their retention period or timer';
const EARLY = `replies that are older than the message that they reply to, and were separated from it (a conversation can have ${EARLY_REPLIES_MAX} at a time, without cycles)`;
const AMBIGUOUS =
  'messages that cannot be told apart from one that was deleted or edited in Parley, because they have the same time (not added or updated: post them in Parley if necessary)';
const LATE =
  'messages that are older than the last one in their conversation (added at the end, with its time)';

export class ConversationImport {
  readonly #options: ConversationImportOptions;
  readonly #tag: Uint8Array;
  readonly #isExpired: ReturnType<ParsedHistory['createExpiryCheck']>;
  readonly #threads = new ThreadPlanner();
  readonly #earlyReplies = new EarlyReplies();
  readonly #merger: MessageMerger;
  readonly #missing: MissingMessages;
  readonly #joining: JoiningMember[];
  /** The messages that have replies, by ID. Null if the message is not on the server. */
  readonly #parents = new Map<string, MessageTarget | null>();
  readonly #wanted: WantedMessage[] = [];
  /** New pins wait for the removal of old ones, which may make room for them. */
  readonly #pins: PendingMessage[] = [];
  #batch: PendingMessage[] = [];
  #batchRows = 0;
  #batchChars = 0;

  constructor(options: ConversationImportOptions) {
    this.#options = options;
    const { history, source, key, stored, joining } = options;
    this.#tag = history.getTag(source, key);
    this.#isExpired = history.createExpiryCheck(key, stored);
    this.#missing = new MissingMessages(history, key, stored);
    this.#joining = [...joining];
    const lastJoinMs = joining.at(-1)?.joinTimeMs ?? 0;
    this.#merger = new MessageMerger({
      ...options,
      upload: ({ message, context }, file, version) =>
        this.#upload(context.sender, file, message.where, version),
      // Members who joined after the message could read the part, and retention would keep it for too long.
      canAppend: ({ message, stored: { sequence } }) =>
        sequence >= stored.conversation.sharedFrom &&
        (!this.#isLate(message) ||
          (message.timeUs / 1000 > lastJoinMs && !this.#isExpired(message))),
    });
  }

  async run(): Promise<void> {
    const { history, key, to, stored } = this.#options;
    // People may already be using an existing channel, so a ban must precede its new messages.
    const exists = history.existingGroups.has(key);
    if (exists) await this.#restrictUsers();
    const messages = history.spool.messages(key);
    if (stored.isEmpty)
      for (const message of messages)
        await this.#importInOrder({ message, stored: undefined, place: message.place });
    else
      for await (const matched of matchMessages(messages, {
        stored,
        getFingerprint: (message) => this.#getFingerprint(message),
        addsFiles: (message, candidate) => this.#merger.addsFiles(message, candidate),
        onMissing: this.#missing.add,
      }))
        await this.#importInOrder(matched);
    for (const reply of this.#earlyReplies.releaseRest()) await this.#import(reply);
    for (const deletion of this.#missing.listDeletions(this.#tag)) await this.#enqueue(deletion);
    await this.#addMembers(Infinity);
    await this.#send();
    for (const pin of this.#pins) {
      const targetSequence = pin.target?.sequence ?? 0;
      const rows = pin.rows.map((row) => ({ ...row, shape: { ...row.shape, targetSequence } }));
      await this.#enqueue({ rows, where: pin.where, files: 0 });
    }
    await this.#send();
    if (!exists) await this.#restrictUsers();
    history.references.setConversationId(key, to.conversationId);
    await this.#linkMessages();
  }

  async #importInOrder(matched: MatchedMessage): Promise<void> {
    const { message, stored } = matched;
    const senderUserId = stored === undefined ? '' : await this.#resolveSender(message.sender);
    this.#missing.observe(matched, senderUserId);
    if (this.#earlyReplies.hold(matched)) return;
    await this.#import(matched);
    for (const reply of this.#earlyReplies.release(matched)) await this.#import(reply);
  }

  async #import({ message: given, stored, place, isAmbiguous }: MatchedMessage): Promise<void> {
    const { history, tally } = this.#options;
    if (given.duplicate !== undefined)
      return tally.skipDuplicate(given, given.duplicate === 'same');
    const sender = await this.#resolveSender(given.sender);
    if (isAmbiguous) tally.skipMessage(AMBIGUOUS, given);
    const isSkipped = isAmbiguous === true || this.#skipIfGone(given, stored, sender);
    const isAbsent = isSkipped && stored?.state !== 'deleted';
    const target = { place, sequence: stored?.sequence ?? 0 };
    const parent = given.answers && this.#parents.get(given.replyTo);
    if (given.isRepliedTo === true) this.#parents.set(given.id, isAbsent ? null : target);
    if (isSkipped) return;
    const isMoved = place !== given.place || parent === null || parent?.place !== given.answers;
    const placed = isMoved ? { ...given, place, answers: parent?.place } : given;
    const message = history.references.translateReminder(placed);
    this.#recordWanted(message, target);
    if (this.#joining.length > 0) await this.#addMembers(Math.floor(message.timeUs / 1000));
    const context = await this.#createContext(message, sender, parent?.sequence);
    if (stored === undefined && given.isEarly === true && given.answers === undefined)
      tally.note(EARLY, given.where, { isExpected: true });
    if (stored === undefined)
      return this.#add({ ...(await this.#prepare(message, context)), target });
    const isReplaced = message.isTombstone === true && stored.senderUserId !== sender;
    if (isReplaced) tally.skipItems(message);
    else if (message.isDeleted !== true && stored.state === 'live')
      return this.#add({ ...(await this.#merger.merge({ message, stored, context })), target });
    if (stored.state === 'placeholder') {
      const rows = buildRows({ ...message, isDeleted: true }, { ...context, uploads: [] }).map(
        (row) => ({ ...row, shape: { ...row.shape, targetSequence: stored.sequence } }),
      );
      return this.#add({ rows, files: 0, where: message.where });
    }
    tally.record('unchanged', { messages: 1 });
  }

  /** Skips a message that was deleted on this server, or that this server must not receive. */
  #skipIfGone(message: PlacedMessage, stored: StoredMessage | undefined, sender: string): boolean {
    const { history, tally, stored: log } = this.#options;
    const state = stored?.state;
    if (state === 'live' || (state !== undefined && state !== 'trimmed' && message.isDeleted))
      return false;
    const isDeletedInSource = stored !== undefined && isDeletedByImport(stored.parts[0]);
    if (isDeletedInSource && state === 'deleted' && message.isTombstone === true) return false;
    if (state === 'trimmed' || this.#isExpired(message)) tally.skipMessage(EXPIRED, message);
    else if (isDeletedInSource)
      tally.skipMessage('messages that an earlier import deleted (not restored)', message);
    else if (state !== undefined)
      tally.skipMessage('messages that were deleted in Parley', message);
    else if (history.erasedUserIds.has(sender))
      tally.skipMessage('messages of erased accounts', message);
    else if (log.conversation.encrypted)
      tally.skipMessage('messages in conversations that are now encrypted', message, false);
    else return false;
    return true;
  }

  /** Whether the log already has a newer row, whose time an appended message would take. */
  #isLate({ timeUs }: PlacedMessage): boolean {
    return Math.floor(timeUs / 1000) < this.#options.stored.conversation.lastTimeMs;
  }

  #recordWanted(message: PlacedMessage, target: MessageTarget): void {
    const { history, key } = this.#options;
    const { id, where, followers = [], unfollowers = [] } = message;
    const isWanted =
      followers.length + unfollowers.length > 0 ||
      history.references.has({ conversation: key, message: id });
    if (isWanted) this.#wanted.push({ id, where, followers, unfollowers, target });
  }

  async #getFingerprint(given: PlacedMessage) {
    const message = this.#options.history.references.translateReminder(given);
    const digests = await digestVersions(message, this.#options);
    return { senderUserId: await this.#resolveSender(message.sender), digests };
  }

  async #restrictUsers(): Promise<void> {
    const { history, port, source, key, to, resolveUserId } = this.#options;
    const restrictions = history.conversations.get(key)?.restrictions ?? [];
    for (const some of splitIntoChunks(restrictions, RESTRICTIONS_AT_ONCE)) {
      const restricted = [];
      for (const { person, ...restriction } of some) {
        const userId = await resolveUserId(person);
        if (userId !== undefined) restricted.push({ userId, ...restriction });
      }
      await port.importRows({ ...to, source, key, restricted });
    }
  }

  /** Records the messages' sequences, and restores who follows their threads. Call this after the last reply. */
  async #linkMessages(): Promise<void> {
    const { history, key, to, resolveUserId } = this.#options;
    const { conversationId } = to;
    for (const messages of splitIntoChunks(this.#wanted, ROWS_MAX)) {
      const follows: PendingItem[] = [];
      for (const { id, where, followers = [], unfollowers = [], target } of messages) {
        const root = target.sequence;
        history.references.setSequence({ conversation: key, message: id }, root);
        for (const [at, person] of (root === 0 ? [] : [...followers, ...unfollowers]).entries()) {
          const userId = await resolveUserId(person);
          const thread = { conversationId, root, following: at < followers.length };
          if (userId !== undefined)
            follows.push({ what: 'thread follows', where, shape: { userId, thread } });
        }
      }
      await sendItems(this.#options, follows);
    }
  }

  /** Adds the members who joined before `timeMs`, once all earlier messages are stored. */
  async #addMembers(timeMs: number): Promise<void> {
    const { port, source, key, to } = this.#options;
    const waiting = this.#joining;
    while ((waiting[0]?.joinTimeMs ?? Infinity) < timeMs) {
      await this.#send();
      const due = waiting.slice(0, ROWS_MAX).filter(({ joinTimeMs }) => joinTimeMs < timeMs);
      await port.importRows({ ...to, source, key, joined: waiting.splice(0, due.length) });
    }
  }

  async #createContext(
    message: PlacedMessage,
    sender: string,
    parentSequence: number | undefined,
  ): Promise<Omit<MessageContext, 'uploads'>> {
    const { history, tally } = this.#options;
    const { where, forwardedFrom = [] } = message;
    const inThread = this.#threads.admit(message);
    const reactors = message.reactions.flatMap(({ people }) => people);
    const ids = await resolveKeys(this.#options, message.text, reactors.concat(forwardedFrom));
    const reportSkipped = (what: string, loss: SkipInfo): void => tally.note(what, where, loss);
    const { erasedUserIds } = history;
    const context = {
      tag: this.#tag,
      inThread,
      parentSequence,
      sender,
      erasedUserIds,
      reportSkipped,
    };
    return Object.assign(context, ids);
  }

  async #prepare(
    message: PlacedMessage,
    context: Omit<MessageContext, 'uploads'>,
  ): Promise<PendingMessage> {
    const { where } = message;
    const uploads: UploadResult[] = [];
    for (const file of message.files) uploads.push(await this.#upload(context.sender, file, where));
    const isOrphan = context.inThread === true && message.answers === undefined;
    const root = isOrphan ? await this.#findMissingRoot(message) : undefined;
    return {
      rows: buildRows(message, Object.assign(context, { uploads }, root)),
      where,
      files: uploads.filter((upload) => 'mediaId' in upload).length,
      notes: this.#isLate(message) ? [LATE] : undefined,
    };
  }

  /** An earlier import may have stored the thread's first message, or a placeholder for it. */
  async #findMissingRoot(
    message: PlacedMessage,
  ): Promise<Pick<MessageContext, 'placeholder' | 'parentSequence'>> {
    const { stored, to, getImportBotId } = this.#options;
    const first = this.#threads.findFirstOrphan(message.replyTo) ?? message;
    let clientMessageId = deriveUnorderedName(this.#tag, `root ${message.replyTo}`);
    while (stored.findPlaceholder(clientMessageId)?.trimmed === true)
      clientMessageId = deriveUnorderedName(clientMessageId, 'root');
    const placeholder = {
      clientMessageId,
      timeMs: Math.floor(first.timeUs / 1000),
      sequence: stored.findPlaceholder(clientMessageId)?.sequence ?? 0,
      // Only its members can write in a direct conversation.
      senderUserId: await (to.directUserIds.length > 0
        ? this.#resolveSender(first.sender)
        : getImportBotId()),
    };
    const [root] = stored.findAt(message.rootTimeUs ?? 0);
    return { placeholder, parentSequence: root?.state === 'trimmed' ? 0 : root?.sequence };
  }

  async #upload(
    sender: string,
    file: SourceFile,
    where: string,
    version?: number,
  ): Promise<UploadResult> {
    const { history, source, tally } = this.#options;
    if (file.unavailable !== undefined) {
      const { problem } = file.unavailable;
      tally.note(`files ${problem}`, `${where}: ${file.name}`, { kind: 'files', isExpected: true });
      return { file, problem };
    }
    const options = version ? { ...this.#options, source: `${source}\0${version}` } : this.#options;
    const upload = await uploadFile(options, sender, file);
    const isLinked = file.link !== undefined;
    if ('problem' in upload) {
      const what = `files ${upload.problem}${isLinked ? ' (the links are kept)' : ''}`;
      const loss = { kind: 'files', isExpected: upload.isExpected === true } as const;
      tally.note(what, `${where}: ${isLinked ? file.name : file.path}`, loss);
    } else if (isLinked) history.report.linked.files.fetched++;
    return upload;
  }

  async #resolveSender(sender: string): Promise<string> {
    const { history, key, resolveUserId } = this.#options;
    const isReminder = history.conversations.get(key)?.remindersOf !== undefined;
    return isReminder && sender === SYSTEM_USER_ID ? sender : ((await resolveUserId(sender)) ?? '');
  }

  #add(message: PendingMessage): Promise<void> {
    const hasPins = this.#options.stored.conversation.pinCount > 0;
    const pin =
      hasPins && message.rows.find(({ what, isRemoval }) => what === 'pins' && !isRemoval);
    if (!pin) return this.#enqueue(message);
    this.#pins.push({ ...message, rows: [pin] });
    return this.#enqueue({ ...message, rows: message.rows.filter((row) => row !== pin) });
  }

  /** Overflowing reactions directly follow the call with their message. */
  async #enqueue(message: PendingMessage): Promise<void> {
    if (message.rows.length === 0) return;
    const overflow = message.rows.filter(({ isOverflow }) => isOverflow);
    const rows = message.rows.slice(0, message.rows.length - overflow.length);
    const chars = rows.reduce((sum, row) => sum + row.chars, 0);
    // Skip oversized messages here. All the rows of a message must be sent in one request, and a rejected request would
    // abort the import of the whole conversation.
    if (rows.length > ROWS_MAX || chars > MESSAGE_CHARS_MAX) {
      const problems = new Map(message.rows.map((row) => [row, 'that are too large']));
      return this.#options.tally.settle(message, problems);
    }
    if (this.#batchRows + rows.length > ROWS_MAX || this.#batchChars > CHARS_MAX)
      await this.#send();
    this.#batch.push(overflow.length === 0 ? message : { ...message, rows });
    this.#batchRows += rows.length;
    this.#batchChars += chars;
    if (overflow.length === 0) return;
    await this.#send();
    for (const some of splitIntoChunks(overflow, ROWS_MAX)) {
      this.#batch.push({ rows: some, where: message.where, files: 0 });
      await this.#send();
    }
  }

  async #send(): Promise<void> {
    const { port, to, tally } = this.#options;
    const batch = this.#batch;
    if (batch.length === 0) return;
    [this.#batch, this.#batchRows, this.#batchChars] = [[], 0, 0];
    // Send messages first, because a change can only be applied after the message that it refers to.
    const all = batch.flatMap(({ rows }) => rows);
    const isMessage = ({ what }: Row): boolean => what === 'messages';
    const rows = [...all.filter(isMessage), ...all.filter((row) => !isMessage(row))];
    const shapes = rows.map(({ shape }) => shape);
    const { refused, rowSequences } = await port.importRows({ ...to, rows: shapes });
    const problems = new Map<Row | undefined, string>();
    for (const { row, reason, message } of refused) {
      const quota = reason === 'QUOTA_EXCEEDED' ? OVER_LIMIT[rows[row]?.what ?? ''] : undefined;
      problems.set(rows[row], quota ?? `that were rejected: ${message} (${reason})`);
    }
    let at = 0;
    for (const message of batch) {
      if (message.target?.sequence === 0) message.target.sequence = rowSequences[at] ?? 0;
      for (const row of message.rows) if (isMessage(row)) at++;
      tally.settle(message, problems);
    }
  }
}
