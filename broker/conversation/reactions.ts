/**
 * The reactions to a message, stored as part of its overlay. The on-disk format is covered by golden tests.
 *
 * The data starts with a u8 part number (always 1) and a u8 emoji count. Each emoji then has a u8 length, the emoji
 * itself, the u32 offset of the first stored bitmap byte, the u32 number of stored bytes, and those bytes.
 *
 * Bit s of the full bitmap represents the member in slot s. Only the bytes between the first and last set bits are
 * stored. Each emoji therefore takes at most one bit per member, no matter how many members react: 63 bytes in a group
 * of 500, and 1,250 bytes in a group of 10,000. A message can have at most 20 distinct emojis, plus a poll's votes.
 */
import { ByteReader, ByteWriter, EMPTY, sameBytes, text } from '../../core/bytes.ts';
import { canonicalEmoji } from '../../core/portable/text/emoji-forms.ts';
import { parseVote } from '../../core/portable/messages/poll-votes.ts';

export const REACTION_KINDS_MAX = 20;

const PART = 1;

/** One emoji and the members who reacted with it. */
interface ReactionKind {
  readonly emoji: Uint8Array;
  /** The byte offset of `bits` in the full bitmap. */
  readonly begin: number;
  readonly bits: Uint8Array;
}

/** The per-emoji reaction summary returned to a reader. */
export interface ReactionTally {
  readonly emoji: string;
  readonly count: number;
  readonly me: boolean;
}

export interface ReactionChange {
  readonly emoji: Uint8Array;
  readonly slot: number;
  readonly isRemoved: boolean;
  /** If true, votes do not count toward the limit of distinct emojis. */
  readonly isPoll?: boolean;
}

/**
 * Returns the updated overlay part, `same` if nothing changes, or `full` if the message already has the maximum number
 * of distinct emojis.
 */
export function changeReactions(
  part: Uint8Array,
  change: ReactionChange,
): Uint8Array | 'same' | 'full' {
  const { emoji, slot, isRemoved } = change;
  const { kinds, rest } = decodeReactions(part);
  const i = kinds.findIndex((kind) => sameBytes(kind.emoji, emoji));
  const kind = kinds[i];
  if (hasBit(kind, slot) !== isRemoved) return 'same';
  if (kind === undefined) {
    if (isFull(kinds, change)) return 'full';
    kinds.push(flipBit({ emoji, begin: slot >>> 3, bits: EMPTY }, slot));
    return encodeReactions(kinds, rest);
  }
  const next = flipBit(kind, slot);
  kinds.splice(i, 1, ...(next.bits.length === 0 ? [] : [next]));
  return encodeReactions(kinds, rest);
}

/** Returns one tally per emoji, in order of first use. `slot` is the reader's slot, or -1 if the reader does not have one. */
export function tallyReactions(part: Uint8Array, slot: number): readonly ReactionTally[] {
  if (part.length === 0) return [];
  return decodeReactions(part).kinds.map((kind) => ({
    emoji: text(kind.emoji),
    count: countBits(kind.bits),
    me: hasBit(kind, slot),
  }));
}

/** Lists the members who reacted and the emojis they used, in slot order starting at `from`. Returns at most `limit` members. */
export function listReactors(
  part: Uint8Array,
  { from, limit, emoji }: { readonly from: number; readonly limit: number; readonly emoji: string },
): readonly { readonly slot: number; readonly emojis: readonly string[] }[] {
  const all = part.length === 0 ? [] : decodeReactions(part).kinds;
  const kinds = all
    .map((kind) => ({ ...kind, name: text(kind.emoji) }))
    .filter(({ name }) => emoji === '' || canonicalEmoji(name) === canonicalEmoji(emoji));
  const end = Math.max(0, ...kinds.map(({ begin, bits }) => (begin + bits.length) * 8));
  const found: { slot: number; emojis: string[] }[] = [];
  for (let slot = from; slot < end && found.length < limit; slot++) {
    const emojis = kinds.filter((kind) => hasBit(kind, slot)).map(({ name }) => name);
    if (emojis.length > 0) found.push({ slot, emojis });
  }
  return found;
}

/** Strips the zero padding. */
export function unpadEmoji(filled: Uint8Array): Uint8Array {
  return filled.subarray(0, filled.findLastIndex((byte) => byte !== 0) + 1);
}

function isFull(kinds: readonly ReactionKind[], { emoji, isPoll }: ReactionChange): boolean {
  if (isPoll !== true) return kinds.length >= REACTION_KINDS_MAX;
  if (parseVote(text(emoji)) > 0) return false;
  return kinds.filter((kind) => parseVote(text(kind.emoji)) === 0).length >= REACTION_KINDS_MAX;
}

function hasBit(kind: ReactionKind | undefined, slot: number): boolean {
  if (kind === undefined || slot < 0) return false;
  return (((kind.bits[(slot >>> 3) - kind.begin] ?? 0) >>> (slot & 7)) & 1) === 1;
}

/** Returns the reaction with the given slot's bit toggled. `bits` is empty if the last member has removed their reaction. */
function flipBit({ emoji, begin, bits }: ReactionKind, slot: number): ReactionKind {
  const byte = slot >>> 3;
  const from = Math.min(begin, byte);
  const all = new Uint8Array(Math.max(begin + bits.length, byte + 1) - from);
  all.set(bits, begin - from);
  all[byte - from] = (all[byte - from] ?? 0) ^ (1 << (slot & 7));
  const first = all.findIndex((value) => value !== 0);
  if (first < 0) return { emoji, begin: 0, bits: EMPTY };
  const last = all.findLastIndex((value) => value !== 0);
  return { emoji, begin: from + first, bits: all.subarray(first, last + 1) };
}

function countBits(bits: Uint8Array): number {
  let count = 0;
  for (const byte of bits) for (let rest = byte; rest !== 0; rest &= rest - 1) count++;
  return count;
}

/** `rest` holds parts added by later versions, which are preserved unchanged. */
function decodeReactions(part: Uint8Array): {
  readonly kinds: ReactionKind[];
  readonly rest: Uint8Array;
} {
  if (part[0] !== PART) return { kinds: [], rest: part };
  const input = new ByteReader(part, 1);
  const kinds = Array.from({ length: input.u8() }, () => ({
    emoji: input.raw(input.u8()),
    begin: input.u32(),
    bits: input.bytes(),
  }));
  return { kinds, rest: input.rest() };
}

function encodeReactions(kinds: readonly ReactionKind[], rest: Uint8Array): Uint8Array {
  if (kinds.length === 0) return rest;
  const out = new ByteWriter(64).u8(PART).u8(kinds.length);
  for (const { emoji, begin, bits } of kinds)
    out.u8(emoji.length).raw(emoji).u32(begin).bytes(bits);
  return out.raw(rest).finish();
}
