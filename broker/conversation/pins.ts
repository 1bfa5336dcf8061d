/**
 * Pinned messages, stored oldest first in the header (header.ts). Each entry also records which row pinned the message
 * and when, so that a duplicate pin request returns the same result.
 */
import { EXTENSION_BYTES, PIN_BYTES, type HeaderCursor } from './header.ts';
import type { LiveConversation } from './live-conversation.ts';
import { readU48, writeU48 } from './packed.ts';

interface PinOrigin {
  readonly sequence: number;
  readonly timeMs: number;
}

export function listPins(header: HeaderCursor): number[] {
  return Array.from({ length: header.pinCount }, (_, i) =>
    readU48(header.view, getEntryOffset(header, i)),
  );
}

/** Returns the row that pinned the message, or undefined if it is not pinned. */
export function findPinOrigin(header: HeaderCursor, message: number): PinOrigin | undefined {
  const i = listPins(header).indexOf(message);
  if (i < 0) return undefined;
  const at = getEntryOffset(header, i);
  return { sequence: readU48(header.view, at + 6), timeMs: readU48(header.view, at + 12) };
}

export function addPin(live: LiveConversation, message: number, by: PinOrigin): void {
  const { header } = live;
  live.extendHeader();
  live.spliceHeader(getPinOffset(header, header.pinCount), 0, PIN_BYTES);
  const at = getEntryOffset(header, header.pinCount);
  header.pinCount += 1;
  writeU48(header.view, at, message);
  writeU48(header.view, at + 6, by.sequence);
  writeU48(header.view, at + 12, by.timeMs);
  live.markHeaderDirty();
}

/** Returns whether the message was pinned. */
export function dropPin(live: LiveConversation, message: number): boolean {
  const { header } = live;
  const i = listPins(header).indexOf(message);
  if (i < 0) return false;
  live.spliceHeader(getPinOffset(header, i), PIN_BYTES, 0);
  header.pinCount -= 1;
  live.markHeaderDirty();
  return true;
}

function getPinOffset(header: HeaderCursor, i: number): number {
  return header.moreOffset + EXTENSION_BYTES + i * PIN_BYTES;
}

function getEntryOffset(header: HeaderCursor, i: number): number {
  return header.at + getPinOffset(header, i);
}
