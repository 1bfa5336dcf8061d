import type { BodyKind } from '../../core/row.ts';

/** The facts that the store needs about a send's content. */
export interface ContentFacts {
  readonly bodyKind: BodyKind;
  /** Bits of SEND_FLAG. */
  readonly flags: number;
  readonly target: number;
  /** The message expires after this many seconds. */
  readonly expireAfterS?: number;
  /** 16 bytes per user, without duplicates. For a reaction, this holds the zero-padded emoji. */
  readonly mentions: Uint8Array;
  /** The message being forwarded. */
  readonly forwardOf?: Uint8Array;
  /** The files that the content references. */
  readonly mediaIds?: readonly string[];
}
