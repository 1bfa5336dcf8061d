/**
 * An overlay records the changes that control rows have made to an earlier row. This is version 1 of the on-disk
 * format, which is covered by golden tests.
 *
 *   Offset  Type      Field
 *   0       u8        version
 *   1       u8        flags (1 means that the row is deleted, 2 that it has a thread, and 8 that it has edited mentions)
 *   2       u16       edit count
 *   4       u53       sequence number of the last change
 *   12      u53       timestamp of the last change
 *   20      u53       timestamp of the last edit
 *   28      u32       number of edit rows
 *   32      u53 each  sequence numbers of the edit rows
 *
 * These fields are followed by the u32 length of the edited body, the body itself, the u32 length and bytes of the
 * thread if there is one (thread-state.ts), any edited mentions, and any reactions (reactions.ts). Edited mentions are a
 * u8 that is 1 if everyone is mentioned, followed by the u32 length and bytes of the user IDs.
 */
import { ByteReader, ByteWriter, EMPTY } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import { ROW_FLAG, type RowView } from '../../core/commands/row.ts';

const OVERLAY_VERSION = 1;
const DELETED = 1;
/** Stored from feature level `hardening` on. */
const HAS_THREAD = 2;
/** Stored from feature level `notificationRule` on. */
const HAS_MENTIONS = 8;

export interface Mentions {
  /** Concatenated user IDs, 16 bytes each. */
  readonly users: Uint8Array;
  /** Like `ROW_FLAG.mentionAll`, this is only set for a countable row. */
  readonly all: boolean;
}

export interface Overlay {
  readonly deleted: boolean;
  readonly editCount: number;
  /** 0 if the message has never been edited. */
  readonly editTimeMs: number;
  /** The sequence number of the last row that changed the message. */
  readonly changeSequence: number;
  readonly changeTimeMs: number;
  /** The sequence numbers of the edit rows, oldest first. Deleting the message also erases their bodies. */
  readonly editSequences: readonly number[];
  /**
   * The body of the last edit row (a complete `Content` with `edit`). Empty if the message was never edited or has been
   * deleted.
   */
  readonly body: Uint8Array;
  /** The message's thread (thread-state.ts), which outlives the message's deletion. */
  readonly thread?: Uint8Array;
  /** Set if an edit changed the message's mentions. */
  readonly mentions?: Mentions | undefined;
  /** The reactions (reactions.ts) and any parts added by later versions. */
  readonly rest: Uint8Array;
}

/** The overlay of an unmodified row. */
export const NO_OVERLAY: Overlay = {
  deleted: false,
  editCount: 0,
  editTimeMs: 0,
  changeSequence: 0,
  changeTimeMs: 0,
  editSequences: [],
  body: EMPTY,
  rest: EMPTY,
};

export function encodeOverlay(overlay: Overlay): Uint8Array {
  const { thread, mentions } = overlay;
  const out = new ByteWriter(64 + overlay.body.length + (thread?.length ?? 0));
  out
    .u8(OVERLAY_VERSION)
    .u8(
      (overlay.deleted ? DELETED : 0) |
        (thread === undefined ? 0 : HAS_THREAD) |
        (mentions === undefined ? 0 : HAS_MENTIONS),
    )
    .u16(overlay.editCount);
  out.u53(overlay.changeSequence).u53(overlay.changeTimeMs).u53(overlay.editTimeMs);
  out.u32(overlay.editSequences.length);
  for (const sequence of overlay.editSequences) out.u53(sequence);
  out.bytes(overlay.body);
  if (thread !== undefined) out.bytes(thread);
  if (mentions !== undefined) out.u8(Number(mentions.all)).bytes(mentions.users);
  return out.raw(overlay.rest).finish();
}

/** Byte fields in the result are views of the input. Empty input means that the row is unmodified. */
export function decodeOverlay(value: Uint8Array): Overlay {
  if (value.length === 0) return NO_OVERLAY;
  const input = new ByteReader(value);
  const version = input.u8();
  invariant(version === OVERLAY_VERSION, 'overlay.version-known', { version });
  const flags = input.u8();
  const editCount = input.u16();
  const changeSequence = input.u53();
  const changeTimeMs = input.u53();
  const editTimeMs = input.u53();
  const editSequences = input.list(input.u32(), 8, () => input.u53());
  return {
    deleted: (flags & DELETED) !== 0,
    editCount,
    editTimeMs,
    changeSequence,
    changeTimeMs,
    editSequences,
    body: input.bytes(),
    ...((flags & HAS_THREAD) === 0 ? undefined : { thread: input.bytes() }),
    ...((flags & HAS_MENTIONS) === 0
      ? undefined
      : { mentions: { all: input.u8() === 1, users: input.bytes() } }),
    rest: input.rest(),
  };
}

/** Returns the mentions in the message's current text. */
export function getMentions(row: RowView, overlay: Overlay): Mentions {
  // A replica may still have the row of a deleted message as it was before the erasure.
  if (overlay.deleted) return { users: EMPTY, all: false };
  return overlay.mentions ?? { users: row.mentions, all: row.has(ROW_FLAG.mentionAll) };
}

export function withEdit(
  overlay: Overlay,
  edit: { readonly sequence: number; readonly timeMs: number; readonly body: Uint8Array },
): Overlay {
  invariant(!overlay.deleted, 'overlay.edits-what-stands', { sequence: edit.sequence });
  return {
    ...overlay,
    editCount: overlay.editCount + 1,
    editTimeMs: edit.timeMs,
    changeSequence: edit.sequence,
    changeTimeMs: edit.timeMs,
    editSequences: [...overlay.editSequences, edit.sequence],
    body: edit.body,
  };
}

export function withReactions(
  overlay: Overlay,
  change: { readonly sequence: number; readonly timeMs: number; readonly reactions: Uint8Array },
): Overlay {
  const { sequence: changeSequence, timeMs: changeTimeMs, reactions: rest } = change;
  return { ...overlay, changeSequence, changeTimeMs, rest };
}

/** Erases the content, edits and reactions, but keeps the list of rows that edited the message. */
export function withDelete(overlay: Overlay, sequence: number, timeMs: number): Overlay {
  return {
    ...overlay,
    deleted: true,
    changeSequence: sequence,
    changeTimeMs: timeMs,
    body: EMPTY,
    mentions: undefined,
    rest: EMPTY,
  };
}
