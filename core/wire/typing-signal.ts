/**
 * The part of a `typingOut` record that follows its handles: 16-byte user ID and u8 state. A live preview appends its
 * 16-byte message ID, u53 thread root, u53 reply target and UTF-8 text.
 */
import { ByteReader, ByteWriter } from '../bytes.ts';
import { ID_BYTES } from '../ids.ts';

/** An indicator or preview ends this long after its last update. */
export const TYPING_EXPIRY_MS = 6000;

export interface PreviewSignal {
  readonly clientMessageId: Uint8Array;
  readonly threadRoot: number;
  readonly replyTo: number;
  /** The whole text so far. */
  readonly markdown: Uint8Array;
}

export interface TypingSignal {
  readonly user: Uint8Array;
  readonly isTyping: boolean;
  readonly preview?: PreviewSignal | undefined;
}

export function encodeTypingSignal({ user, isTyping, preview }: TypingSignal): Uint8Array {
  const out = new ByteWriter(64 + (preview?.markdown.length ?? 0)).raw(user).u8(isTyping ? 1 : 0);
  if (preview === undefined) return out.finish();
  const { clientMessageId, threadRoot, replyTo, markdown } = preview;
  return out.raw(clientMessageId).u53(threadRoot).u53(replyTo).bytes(markdown).finish();
}

/** The result refers to `payload`. */
export function decodeTypingSignal(payload: Uint8Array, at: number): TypingSignal {
  const reader = new ByteReader(payload, at);
  const user = reader.raw(ID_BYTES);
  const isTyping = reader.u8() === 1;
  if (reader.remaining === 0) return { user, isTyping };
  const preview = {
    clientMessageId: reader.raw(ID_BYTES),
    threadRoot: reader.u53(),
    replyTo: reader.u53(),
    markdown: reader.bytes(),
  };
  return { user, isTyping, preview };
}
