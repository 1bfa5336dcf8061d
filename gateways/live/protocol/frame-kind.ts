/** Determines the kind of a client frame. */
import type { ClientFrame } from '../../../api/methods/contract.ts';

export type FrameKind = Exclude<keyof ClientFrame, 'id'>;

const FRAME_KINDS: readonly FrameKind[] = [
  'send',
  'receipt',
  'call',
  'pong',
  'ping',
  'typing',
  'focus',
  'auth',
  'bye',
  'outage',
  'hello',
];

/** Returns the frame's kind, or undefined if it has none or more than one. */
export function getFrameKind(frame: ClientFrame): FrameKind | undefined {
  let found: FrameKind | undefined;
  for (const kind of FRAME_KINDS) {
    if (frame[kind] === undefined) continue;
    if (found !== undefined) return undefined;
    found = kind;
  }
  return found;
}

/** Whether the frame results from a user action rather than automatic client activity. */
export function isUserActivity({ send, typing, focus, receipt }: ClientFrame): boolean {
  if (receipt !== undefined) return receipt.read.length > 0;
  return send !== undefined || typing !== undefined || focus !== undefined;
}
