/** The syntax of `:name:` emoji. */

/** Matches adjacent names, but nothing in `10:30:45`, `std::x::y` or `items[:100:]`. */
export const EMOJI_RUN: RegExp = /((?<![A-Za-z\d:/=[])(?::[a-z\d_+-]{1,64}:){1,64}(?![A-Za-z\d:]))/;
export const EMOJI_NAME: RegExp = /:([^:]+):/g;

export type EmojiResolver = (name: string) => string | undefined;
