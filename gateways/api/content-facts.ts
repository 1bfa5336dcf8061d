import type { BodyKind } from '../../core/row.ts';

/** The metadata that the store needs about a send's content. */
export interface ContentFacts {
  readonly bodyKind: BodyKind;
  /** A bitmask of SEND_FLAG values. */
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
