/**
 * Tracks which messages reference a file, and removes unreferenced files. Each reference (a "use") is recorded before
 * its message is sent, so the file cannot be removed in between. The log is then queried to find the message and
 * confirm that it still references the file. This check is repeated periodically, so it also detects deletions that
 * were never reported.
 */
import type { MediaReferences, MessageLocation } from '../../api/routines/media-operations.ts';
import type { Clock } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { decodeUuid } from '../../core/ids.ts';
import { sameBytes } from '../../core/bytes.ts';
import { getMediaIds } from '../../core/rules/message-media.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { runEach } from '../../platform/jobs/run-each.ts';
import { WALK_PAGE_ROWS, type WalkPage } from '../../platform/jobs/table-walk.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Message } from '../../proto/gen/parley/v1/types_pb.ts';
import type { MediaSettings } from './contract.ts';
import {
  CLAIMED_AT_ONCE,
  GROUP_IMAGE,
  REPLACED_IMAGE,
  type MediaRow,
  type MediaTables,
  type ReferenceRow,
} from './media-tables.ts';
import { listRenditionRefs, toFileRef } from './file-names.ts';
import { LINK_TTL_MS, type FileStore } from './ports.ts';

/** Reads messages from the log for the server's own use. */
export interface MessageReader {
  /**
   * Returns the current state of the messages that follow `after`, oldest first, or undefined if the conversation does
   * not exist.
   */
  listAfter(conversation: Uint8Array, after: number): Promise<MessagePage | undefined>;
  /** Returns the conversation's latest sequence number, or 0 if it is empty. */
  getHead(conversation: Uint8Array): Promise<number>;
  /** Returns the ID of the group's image file, or '' if there is none. */
  getGroupImage(conversation: Uint8Array): Promise<string>;
  /** Whether a legal hold covers the conversation. */
  isHeld(conversation: Uint8Array): Promise<boolean>;
  isQuarantined?(conversation: Uint8Array): Promise<boolean>;
}

export interface MessagePage {
  readonly messages: readonly Plain<Message>[];
  /** If true, nothing in the conversation is permanently erased. */
  readonly held: boolean;
  readonly through: number;
  readonly hasMore: boolean;
}

interface ReferenceTrackerOptions {
  readonly tables: MediaTables;
  readonly files: FileStore;
  readonly messages: MessageReader;
  /** False until the upgrade from 0.7.0 is finished. */
  readonly canEndLinks: () => Promise<boolean>;
  readonly settings: Pick<MediaSettings, 'mediaRetentionMs'>;
  readonly clock: Clock;
  readonly log: Logger;
}

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
/** Clients retry a message for up to a day. If the message has not arrived by then, the reference is discarded. */
const UNSENT_MS = DAY_MS + 60 * MINUTE_MS;
/** How long to wait before checking a deleted or edited message, so that the change is sure to be in the log. */
const CHANGED_MS = 10_000;
const AGAIN_MS = 10 * MINUTE_MS;
/** The interval of the check that finds the deletions that were neither reported nor scanned. */
const SEEN_AGAIN_MS = 7 * DAY_MS;
const PAGES_MAX = 20;

export class ReferenceTracker {
  readonly #options: ReferenceTrackerOptions;
  /** Starts as true, because a crash or a recovery can leave such links. */
  #hasDeletedLinks = true;

  constructor(options: ReferenceTrackerOptions) {
    this.#options = options;
  }

  async addReferences(naming: MediaReferences): Promise<void> {
    const { tables, messages, clock } = this.#options;
    const { mediaIds, conversation, clientMessageId } = naming;
    const sequence = naming.sequence || (await this.#findEarlierAttempt(naming));
    const after = sequence > 0 ? sequence - 1 : await messages.getHead(conversation);
    const createTimeMs = clock.nowMs();
    const use = { conversation, namedBy: clientMessageId, after, sequence, createTimeMs };
    await tables.addReferences(mediaIds, use, MINUTE_MS);
  }

  /** Returns the messages that reference or used to reference the file, newest first. */
  async findMessages(mediaId: string): Promise<readonly MessageLocation[]> {
    const places: MessageLocation[] = [];
    for (const use of await this.#options.tables.listReferences(mediaId)) {
      if (sameBytes(use.namedBy, GROUP_IMAGE)) continue;
      const sequence = use.sequence > 0 ? use.sequence : await this.#findSequence(use);
      if (sequence > 0) places.push({ conversation: use.conversation, sequence });
    }
    return places;
  }

  onMessageChange(conversation: Uint8Array, sequence: number): Promise<void> {
    return this.#options.tables.scheduleCheck(conversation, sequence, CHANGED_MS);
  }

  /**
   * Checks a batch of the references that are due, and removes the files that were deleted, lost their last reference or
   * have expired. Returns true if more may be due.
   */
  async collect(signal?: AbortSignal, onProgress?: () => void): Promise<boolean> {
    const { tables, clock, settings } = this.#options;
    const nowMs = clock.nowMs();
    const checked = new Set<string>();
    let done = 0;
    try {
      await runEach(await tables.claimDue(AGAIN_MS), async (use) => {
        checked.add(toUuid('med', use.mediaId));
        if (signal?.aborted !== true) await this.#checkReference(use).finally(onProgress);
        done++;
      });
    } finally {
      done += await this.#removeAll(await tables.abandonDeleted(), onProgress);
      const unused = await tables.abandonUnused([...checked], nowMs - DAY_MS);
      done += await this.#removeAll(unused, onProgress);
      if (settings.mediaRetentionMs > 0) {
        const expired = await tables.abandonExpired(nowMs - settings.mediaRetentionMs);
        done += await this.#removeAll(expired, onProgress);
      }
    }
    return done >= CLAIMED_AT_ONCE;
  }

  /** Removes the unreferenced files in one page of all files, such as unsent uploads and replaced photos. */
  async sweepPage(after: string, onProgress?: () => void): Promise<WalkPage> {
    const { tables, clock } = this.#options;
    const uuids = await tables.listPage(after);
    await this.#removeAll(await tables.abandonUnused(uuids, clock.nowMs() - DAY_MS), onProgress);
    return { next: uuids[WALK_PAGE_ROWS - 1] };
  }

  /** Returns the number of removed files. */
  async #removeAll(rows: readonly MediaRow[], onProgress?: () => void): Promise<number> {
    let removed = 0;
    for (const row of rows) if (await this.remove(row).finally(onProgress)) removed++;
    return removed;
  }

  /** Deletes the file's contents before its row, so that the removal is retried if it fails, which returns false. */
  async remove(row: MediaRow): Promise<boolean> {
    const { files, tables, log } = this.#options;
    try {
      for (const rendition of listRenditionRefs(row)) await files.remove(rendition);
      await files.remove(toFileRef(row));
      await tables.remove(row.mediaId);
      return true;
    } catch (thrown) {
      log.warn('a file could not be removed yet', { reason: toParleyError(thrown).reason });
      return false;
    }
  }

  /** Ends the download links of a deleted file whose contents must stay. If it cannot, `retryLinks` does. */
  async endLinks(row: MediaRow): Promise<void> {
    const { files, canEndLinks, log } = this.#options;
    try {
      if (!(await canEndLinks())) this.#hasDeletedLinks = true;
      else
        for (const file of [toFileRef(row), ...listRenditionRefs(row)])
          await files.setLinksEnabled(file, false);
    } catch (thrown) {
      this.#hasDeletedLinks = true;
      log.warn('the links of a deleted file could not be ended yet', {
        reason: toParleyError(thrown).reason,
      });
    }
  }

  /** Ends the unexpired links of deleted files, if any may be left. */
  async retryLinks(signal?: AbortSignal, onProgress?: () => void): Promise<void> {
    if (!this.#hasDeletedLinks) return;
    this.#hasDeletedLinks = false;
    try {
      for await (const row of this.#options.tables.listDeletedWithin(LINK_TTL_MS + MINUTE_MS))
        if (signal?.aborted !== true) await this.endLinks(row).finally(onProgress);
    } catch (error) {
      this.#hasDeletedLinks = true;
      throw error;
    }
  }

  /** A repeated send must keep pointing to the message that the first attempt committed. Returns 0 if there is none. */
  async #findEarlierAttempt({
    mediaIds: [mediaId],
    conversation,
    clientMessageId,
  }: MediaReferences): Promise<number> {
    if (mediaId === undefined || sameBytes(clientMessageId, GROUP_IMAGE)) return 0;
    const earlier = (await this.#options.tables.listReferences(mediaId)).find(
      (use) => sameBytes(use.namedBy, clientMessageId) && sameBytes(use.conversation, conversation),
    );
    return earlier === undefined ? 0 : this.#findSequence(earlier);
  }

  async #checkReference(use: ReferenceRow): Promise<void> {
    const { tables, messages, clock } = this.#options;
    const nowMs = clock.nowMs();
    // The message may appear when the quarantine is released.
    if ((await messages.isQuarantined?.(use.conversation)) === true) return;
    if (sameBytes(use.namedBy, GROUP_IMAGE)) return this.#checkGroupImage(use);
    if (use.sequence === 0) {
      const isLate = nowMs - use.createTimeMs > UNSENT_MS;
      const isMissing = (await this.#findSequence(use)) === 0 && isLate;
      if (isMissing && !(await messages.isHeld(use.conversation))) await tables.dropReference(use);
      return;
    }
    const page = await messages.listAfter(use.conversation, use.sequence - 1);
    const message = page?.messages[0];
    if (message?.sequence !== use.sequence || !referencesMedia(message, use.mediaId)) {
      if (page?.held !== true) return tables.dropReference(use);
      const again = { sequence: use.sequence, messageId: '', checkTimeMs: nowMs + DAY_MS };
      return this.#resolveReference(use, again);
    }
    await this.#resolveReference(use, locateMessage(message, nowMs));
  }

  async #checkGroupImage(use: ReferenceRow): Promise<void> {
    const { tables, messages, clock } = this.#options;
    const isCurrent = (await messages.getGroupImage(use.conversation)) === use.mediaId;
    if (!isCurrent && !(await messages.isHeld(use.conversation))) return tables.dropReference(use);
    return this.#resolveReference(use, {
      sequence: isCurrent ? 0 : REPLACED_IMAGE,
      messageId: '',
      checkTimeMs: clock.nowMs() + (isCurrent ? SEEN_AGAIN_MS : DAY_MS),
    });
  }

  /** A deletion may have scheduled a check since the message was read. That check must still happen. */
  #resolveReference(use: ReferenceRow, at: ReturnType<typeof locateMessage>): Promise<void> {
    const { tables, clock } = this.#options;
    return tables.resolveReference(use, at, at.checkTimeMs - clock.nowMs(), AGAIN_MS / 2);
  }

  /**
   * Returns the sequence number of the message that the reference was recorded for, or 0 if that message does not exist
   * or no longer references the file.
   */
  async #findSequence(use: ReferenceRow): Promise<number> {
    const { messages, clock } = this.#options;
    let after = use.after;
    for (let page = 0; page < PAGES_MAX; page++) {
      const found = await messages.listAfter(use.conversation, after);
      const message = found?.messages.find((one) => hasClientMessageId(one, use.namedBy));
      if (message !== undefined) {
        const nowMs = clock.nowMs();
        const place = locateMessage(message, nowMs);
        // The message may already have been deleted or edited, in which case the next garbage collection drops the
        // reference.
        const isAttached = referencesMedia(message, use.mediaId);
        await this.#resolveReference(use, isAttached ? place : { ...place, checkTimeMs: nowMs });
        return isAttached ? message.sequence : 0;
      }
      if (found?.hasMore !== true) return 0;
      after = found.through;
    }
    return 0;
  }
}

function hasClientMessageId({ clientMessageId }: Plain<Message>, name: Uint8Array): boolean {
  const raw = decodeUuid(clientMessageId);
  return raw !== undefined && sameBytes(raw, name);
}

function referencesMedia({ content }: Plain<Message>, mediaId: string): boolean {
  return getMediaIds(content).includes(mediaId);
}

/** A disappearing message is checked when it expires. */
function locateMessage(
  message: Plain<Message>,
  nowMs: number,
): { readonly sequence: number; readonly messageId: string; readonly checkTimeMs: number } {
  const { sequence, messageId, timeMs, content } = message;
  const expireAfterMs = (content?.message ?? content?.sealed)?.expireAfterMs ?? 0;
  const endMs = expireAfterMs > 0 ? timeMs + expireAfterMs + MINUTE_MS : Infinity;
  return { sequence, messageId, checkTimeMs: Math.min(endMs, nowMs + SEEN_AGAIN_MS) };
}
