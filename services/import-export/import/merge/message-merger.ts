/**
 * Builds the rows that bring a stored message up to date. It compares the last imported version, what people have done
 * in Parley, and the export (docs/decisions/0040-imports-keep-original-timestamps.md).
 */
import { normalizeContent } from '../../../../api/messages/normalize-content.ts';
import { canonicalEmoji } from '../../../../core/portable/text/emoji-forms.ts';
import { getCodec, type Fields, type Plain } from '../../../../proto/codec.ts';
import type { ImportedRow } from '../../../../proto/gen/parley/admin/v1/admin_pb.ts';
import { ContentSchema, type TextMessage } from '../../../../proto/gen/parley/v1/content_pb.ts';
import type { SkipInfo, SourceFile } from '../../contract.ts';
import {
  DIFFERENCE,
  NOT_UPDATED,
  OVER_LIMIT,
  type ConversationTally,
} from '../conversation-tally.ts';
import type { UploadOptions, UploadResult } from '../file-upload.ts';
import { buildContents, type ContentFile } from '../message-content.ts';
import {
  ERASED_LOSS,
  ERASED_REACTIONS,
  isEditable,
  listReactions,
  measureRow,
  NUMBERED_ROWS_MAX,
  toSentMessage,
  type MessageContext,
  type PendingMessage,
  type Row,
} from '../message-rows.ts';
import type { ParsedHistory } from '../read-history.ts';
import { buildRowName, deriveChangeName, LATER_PART_INDEX } from '../../row-names.ts';
import type { PlacedMessage } from '../spool.ts';
import {
  describeWording,
  digestContent,
  digestFixedFields,
  EMPTY_DIGEST,
} from './content-digest.ts';
import {
  hasOtherDetails,
  isNameless,
  isRenamed,
  matchFiles,
  type StoredFiles,
} from './merge-files.ts';
import { mergePin, mergeReactions, type Outcome } from './merge-reactions.ts';
import {
  countEdits,
  isChangedHere,
  isDeletedByImport,
  type StoredHistory,
  type StoredMessage,
  type StoredPart,
} from './stored-history.ts';

interface MergerOptions extends Pick<UploadOptions, 'archive' | 'fetchLinks' | 'source'> {
  readonly history: ParsedHistory;
  readonly stored: StoredHistory;
  readonly tally: ConversationTally;
  /** Reports a file that it cannot upload. A `version` distinguishes files that have the same path. */
  readonly upload: (merge: Merge, file: SourceFile, version?: number) => Promise<UploadResult>;
  /** Whether a part of the message may be added at the end of the conversation. */
  readonly canAppend: (merge: Merge) => boolean;
}

export interface Merge {
  readonly message: PlacedMessage;
  readonly stored: StoredMessage;
  readonly context: Omit<MessageContext, 'uploads'>;
}

type Shape = Omit<Fields<ImportedRow>, 'clientMessageId'>;
type Update = Pick<PendingMessage, 'rows' | 'files' | 'removedFiles' | 'update' | 'notes'>;

const OLDER =
  'changes in an export that is older than an earlier one (not applied: if it is in fact newer, run "parley import" with --older-export apply)';
const UNRESOLVED =
  'messages whose mentions, channel links or file names the export has lost (the stored text is kept)';
const RENAMED = 'files with another name in the export (kept)';
const EDITED_HERE = 'messages that were edited in Parley and differ in the export (kept)';
const UNEDITABLE =
  'changes to messages that cannot be edited, such as polls, forwards and those of erased accounts (not applied)';
const FIXED = 'messages whose author, thread, poll, forward or timer differs in the export (kept)';
const UNMARKED = 'messages that changed without an edit (updated, and now marked as edited)';
const GREW = 'messages that grew and were split (the new parts are at the end of the conversation)';
const DETAILS = 'files whose type, dimensions or preview differ in the export (kept)';
const NO_UPDATE: Update = { rows: [], files: 0 };

export class MessageMerger {
  readonly #options: MergerOptions;
  readonly #isOlder: boolean;

  constructor(options: MergerOptions) {
    this.#options = options;
    this.#isOlder = options.history.isOlderThan(options.stored);
  }

  /** Counts the items that need no row. */
  async merge(merge: Merge): Promise<PendingMessage> {
    const content = await this.#mergeContent(merge);
    if (content.update === undefined) this.#options.tally.record('unchanged', { messages: 1 });
    const rows = [...content.rows, ...this.#mergePin(merge)];
    for (const row of this.#mergeReactions(merge))
      rows.push({ ...row, isOverflow: rows.length >= NUMBERED_ROWS_MAX });
    return { ...content, rows, where: merge.message.where };
  }

  /** Whether the message has a file that the stored one never had. */
  async addsFiles(message: PlacedMessage, stored: StoredMessage): Promise<boolean> {
    if (message.files.length === 0) return false;
    const { matches } = await this.#matchFiles(message, stored, stored.parts);
    return matches.some((match) => match.stored === undefined && !match.file.unavailable);
  }

  #matchFiles(
    { files }: PlacedMessage,
    { senderUserId: ownerUserId }: StoredMessage,
    parts: readonly StoredPart[],
  ): Promise<StoredFiles> {
    const {
      archive,
      source,
      stored: history,
      history: { isSlack },
    } = this.#options;
    return matchFiles({ history, archive, source, ownerUserId, isSlack }, files, parts);
  }

  async #mergeContent(merge: Merge): Promise<Update> {
    const { stored: history, tally, canAppend } = this.#options;
    const { message, stored, context } = merge;
    const { where } = message;
    const parts = stored.parts.filter((part) => !isDeletedByImport(part));
    const obstacle = this.#findObstacle(merge, parts);
    const files = await this.#matchFiles(message, stored, parts);
    const { uploads, added, removed } = await this.#mergeFiles(
      merge,
      files,
      obstacle === undefined,
    );
    const contents = buildContents(message, { ...context, uploads });
    const [first = {}] = contents;
    if (hasOtherFixedFields(merge, first)) tally.note(FIXED, where, DIFFERENCE);
    const digests = contents.map((each) => digestContent(toStoredForm(each)));
    const hasSameText = Array.from({ length: Math.max(parts.length, digests.length) }).every(
      (_, i) =>
        parts[i]?.isDeleted === true ||
        (parts[i]?.digest ?? EMPTY_DIGEST) === (digests[i] ?? EMPTY_DIGEST),
    );
    const isMarked = countEdits(stored.parts[0]) > 0 || stored.hasPoll;
    const needsMark = message.editTimeMs > 0 && !isMarked && isEditable(message);
    if (added + removed === 0 && !needsMark) {
      if (hasSameText) return NO_UPDATE;
      if (this.#onlyLosesReferences(message, parts, contents)) {
        tally.note(UNRESOLVED, where, DIFFERENCE);
        return NO_UPDATE;
      }
    }
    const grows = contents.length > parts.length;
    const cause = obstacle ?? (grows && !canAppend(merge) ? UNEDITABLE : undefined);
    if (cause !== undefined) {
      tally.note(cause, where, this.#getDifference(cause));
      const isExpected = cause === OLDER && this.#options.history.olderExport === 'keep';
      tally.note(NOT_UPDATED, where, { kind: 'files', count: added, isExpected });
      return NO_UPDATE;
    }
    const rows = this.#buildPartRows(merge, parts, contents, (i, mediaIds) => {
      const hasSameFiles = mediaIds.join() === files.mediaIds[i]?.join();
      return !hasSameFiles || parts[i]?.digest !== digests[i] || (i === 0 && needsMark);
    });
    const isLate = Math.floor(message.timeUs / 1000) < history.conversation.lastTimeMs;
    const isEdited = rows.some(({ what, isRemoval }) => what === 'edits' && !isRemoval);
    const notes = [
      ...(isEdited && message.editTimeMs === 0 ? [UNMARKED] : []),
      ...(grows && isLate ? [GREW] : []),
    ];
    return { rows, files: added, removedFiles: removed, update: true, notes };
  }

  /** Mattermost keeps former names in its text, and Slack omits the names of hidden files. Neither is an edit. */
  #onlyLosesReferences(
    message: PlacedMessage,
    parts: readonly StoredPart[],
    contents: readonly Fields<TextMessage>[],
  ): boolean {
    const canLose = this.#options.history.hasNamesAsKeys || message.files.some(isNameless);
    if (!canLose || parts.length !== contents.length) return false;
    return parts.every(({ digest, wording }, i) => {
      const content = toStoredForm(contents[i] ?? {});
      const { wordingDigest, referenceCount } = describeWording(content);
      return (
        digest === digestContent(content) ||
        (wordingDigest === wording.wordingDigest && referenceCount < wording.referenceCount)
      );
    });
  }

  #getDifference(cause: string): SkipInfo {
    return cause === OLDER ? this.#options.history.olderDifference : DIFFERENCE;
  }

  /** Returns the reason that the message's content must stay as it is, if any. */
  #findObstacle(merge: Merge, parts: readonly StoredPart[]): string | undefined {
    const { message, stored, context } = merge;
    const { history, stored: log } = this.#options;
    if (this.#isOlder) return OLDER;
    if (parts.some(isChangedHere)) return EDITED_HERE;
    const isLocked =
      stored.hasPoll ||
      !isEditable(message) ||
      stored.senderUserId !== context.sender ||
      history.erasedUserIds.has(stored.senderUserId) ||
      log.conversation.encrypted;
    return isLocked ? UNEDITABLE : undefined;
  }

  /** `added` counts the new files, which are uploaded only if the message can change. */
  async #mergeFiles(merge: Merge, { matches, others, mediaIds }: StoredFiles, canChange: boolean) {
    const { tally, upload, fetchLinks } = this.#options;
    const uploads: ContentFile[] = [];
    let kept = others;
    let [added, removed] = [0, 0];
    for (const { file, sizeBytes, stored, isDeletedInSource } of matches) {
      const isAvailable = file.link === undefined ? Boolean(sizeBytes) : fetchLinks !== undefined;
      if (isDeletedInSource === true && canChange) {
        uploads.push(await upload(merge, file));
        if (stored !== 'deleted') removed++;
      } else if (stored === 'deleted') {
        const where = `${merge.message.where}: ${file.name}`;
        tally.note('files that were deleted in Parley', where, { ...DIFFERENCE, kind: 'files' });
      } else if (stored !== undefined) {
        uploads.push({ attachment: stored });
        tally.record('unchanged', { files: 1 });
        if (!isAvailable) this.#noteKeptFile(merge, stored.name);
        else if (isRenamed(file, stored))
          tally.note(RENAMED, `${merge.message.where}: ${file.name}`, DIFFERENCE);
        else if (hasOtherDetails(file, stored))
          tally.note(DETAILS, `${merge.message.where}: ${file.name}`, DIFFERENCE);
      } else if (!canChange && isAvailable) added++;
      else {
        const result = await upload(
          merge,
          file,
          mediaIds.flat().length > 0 ? sizeBytes : undefined,
        );
        uploads.push(result);
        if ('problem' in result) continue;
        added++;
        // A file with the same name and another size is a new version.
        const replaced = kept.find(({ name }) => name === result.file.name);
        kept = kept.filter((each) => each !== replaced);
      }
    }
    for (const attachment of kept) {
      uploads.push({ attachment });
      this.#noteKeptFile(merge, attachment.name);
    }
    return { uploads, added, removed };
  }

  #noteKeptFile({ message }: Merge, name: string): void {
    const what = 'files that the export no longer has (they stay attached)';
    this.#options.tally.note(what, `${message.where}: ${name}`, DIFFERENCE);
  }

  /** Edits the parts that differ, adds the missing ones and deletes the rest. */
  #buildPartRows(
    merge: Merge,
    parts: readonly StoredPart[],
    contents: readonly Fields<TextMessage>[],
    differs: (at: number, mediaIds: readonly string[]) => boolean,
  ): readonly Row[] {
    const { message, stored, context } = merge;
    const rows: Row[] = [];
    let index = Math.max(LATER_PART_INDEX, ...stored.parts.map((part) => part.index + 1));
    for (const [i, content] of contents.entries()) {
      const part = parts[i];
      const { expireAfterMs: _, ...edited } = content;
      const mediaIds = toStoredForm(content).attachments.map(({ mediaId }) => mediaId);
      if (part === undefined) {
        const { inThread } = stored;
        const shape = {
          clientMessageId: buildRowName(context.tag, stored.place, index++),
          ...{ senderUserId: stored.senderUserId, timeMs: Math.floor(message.timeUs / 1000) },
          body: { message: toSentMessage(content, message, { ...context, inThread }) },
          ...(inThread && { inThread, targetSequence: stored.replyTo }),
        };
        rows.push({ shape, chars: measureRow(content), what: 'messages' });
      } else if (differs(i, mediaIds)) {
        const shape = { body: { edit: { message: edited } }, editsMax: countEdits(part) };
        rows.push({ ...this.#toChange(merge, 'edits', shape, part), chars: measureRow(edited) });
      }
    }
    for (const part of parts.slice(contents.length)) {
      const shape = { body: { delete: {} }, editsMax: countEdits(part) };
      rows.push({ ...this.#toChange(merge, 'edits', shape, part), isRemoval: true });
    }
    return rows;
  }

  #mergePin(merge: Merge): readonly Row[] {
    const outcome = mergePin(merge.message.isPinned, merge.stored);
    if (outcome === undefined || !this.#needsRow(merge, 'pins', outcome)) return [];
    const row = this.#toChange(merge, 'pins', { body: { pin: { op: outcome } } });
    return [{ ...row, isRemoval: outcome === 'remove' }];
  }

  *#mergeReactions(merge: Merge): Generator<Row> {
    const { history, tally } = this.#options;
    const { message, stored, context } = merge;
    const merged = mergeReactions(listReactions(message, context), stored, history.erasedUserIds);
    const partial = message.reactions.flatMap(({ emoji, isPartial }) =>
      isPartial ? canonicalEmoji(emoji) : [],
    );
    for (const { emoji, userId: senderUserId, outcome } of merged) {
      if (outcome === 'remove' && partial.includes(canonicalEmoji(emoji))) continue;
      if (outcome === 'erased') tally.note(ERASED_REACTIONS, message.where, ERASED_LOSS);
      else if (this.#needsRow(merge, 'reactions', outcome)) {
        const shape = { senderUserId, body: { reaction: { emoji, op: outcome } } };
        const row = this.#toChange(merge, 'reactions', shape);
        yield { ...row, isRemoval: outcome === 'remove' };
      }
    }
  }

  /** Counts a reaction or a pin unless it needs a row. */
  #needsRow({ message: { where } }: Merge, kind: 'reactions' | 'pins', outcome: Outcome): boolean {
    const { tally, stored } = this.#options;
    const obstacle = this.#isOlder ? OLDER : stored.conversation.encrypted ? UNEDITABLE : undefined;
    if (outcome === 'unchanged') tally.record('unchanged', { [kind]: 1 });
    else if (outcome === 'removedHere')
      tally.note(`${kind} that were removed in Parley`, where, { ...DIFFERENCE, kind });
    else if (outcome === 'overLimit') tally.note(`${kind} ${OVER_LIMIT[kind]}`, where, { kind });
    else if (obstacle === undefined) return true;
    else
      tally.note(obstacle, where, {
        ...this.#getDifference(obstacle),
        ...(outcome === 'add' && { kind }),
      });
    return false;
  }

  /** The name includes the log's head, so a retry repeats it and a later import does not. */
  #toChange(
    { message, stored, context }: Merge,
    what: Row['what'],
    fields: Shape,
    part = stored.parts[0],
  ): Row {
    const { head } = this.#options.stored.conversation;
    const shape = {
      ...{ senderUserId: stored.senderUserId, timeMs: Math.floor(message.timeUs / 1000) },
      ...{
        target: buildRowName(context.tag, stored.place, part.index),
        targetSequence: part.sequence,
      },
      ...fields,
    };
    const detail = what === 'reactions' ? JSON.stringify(fields) : '';
    const clientMessageId = deriveChangeName(
      context.tag,
      `${head} ${part.sequence} ${what} ${detail}`,
    );
    return { shape: { ...shape, clientMessageId }, chars: measureRow(), what };
  }
}

/** Returns the content as the server stores it. */
export function toStoredForm(message: Fields<TextMessage>): Plain<TextMessage> {
  const codec = getCodec(ContentSchema);
  const content = normalizeContent(codec.decode(codec.encode({ message })));
  if (content.message === undefined) throw new TypeError('a message was encoded without content');
  return content.message;
}

function hasOtherFixedFields(
  { message, stored, context }: Merge,
  first: Fields<TextMessage>,
): boolean {
  const { inThread = false, parentSequence = 0 } = context;
  // Without the parent, an earlier import may have found it or stored a placeholder.
  const hasParent = message.replyTo === '' || message.answers !== undefined;
  return (
    stored.senderUserId !== context.sender ||
    stored.inThread !== inThread ||
    (hasParent && stored.replyTo !== parentSequence) ||
    stored.fixedDigest !== digestFixedFields(toStoredForm(toSentMessage(first, message, context)))
  );
}
