/** Writes the snapshot that snapshot.ts reads. This is a separate module because it is loaded together with the chat UI. */
import { readSession } from '../account/session-store.ts';
import {
  getDayKey,
  type SerializedNode,
  clearSnapshot,
  getBuildKey,
  KEY,
  type Snapshot,
  parseSnapshot,
} from './snapshot.ts';

export function saveSnapshot(
  userId: string,
  layout: Snapshot['layout'],
  parts: readonly SerializedNode[],
): void {
  // Another tab may have just signed out.
  if (readSession()?.userId === userId)
    writeSnapshot({ userId, layout, form: getBuildKey(), day: getDayKey(), parts });
  else clearSnapshot();
}

/**
 * Removes message text from the snapshot while the top of the list is out of view, because those messages may be
 * deleted in the meantime.
 */
export function clearSnapshotText(): void {
  const kept = parseSnapshot(localStorage.getItem(KEY));
  if (kept !== undefined) writeSnapshot({ ...kept, parts: kept.parts.map(stripText) });
}

function writeSnapshot(snapshot: Snapshot): void {
  const text = JSON.stringify(snapshot);
  if (text === localStorage.getItem(KEY)) return;
  try {
    localStorage.setItem(KEY, text);
  } catch {
    // Storage is full. Discard the previous snapshot, since it is now out of date.
    clearSnapshot();
  }
}

/** Removes the text of messages and drafts. */
export function stripText(drawn: SerializedNode): SerializedNode {
  if (typeof drawn === 'string') return drawn;
  const [name, attributes, ...inside] = drawn;
  const isText = attributes['class']?.split(' ').includes('preview') === true;
  return [name, attributes, ...(isText ? [] : inside.map(stripText))];
}
