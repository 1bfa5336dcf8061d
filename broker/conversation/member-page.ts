/**
 * A page of 64 member slots in a large group. This is version 1 of the on-disk format, protected by golden tests.
 *
 *   Offset  Type      Field
 *   0       u8        version
 *   1       u8        number of slots
 *   2       u16       zero
 *   4       u32       number of mentions
 *   8       variable  member slots (member.ts)
 *
 * The mentions follow the slots. As in the header, each takes 8 bytes: u16 slot within this page, u48 sequence number.
 * The marker histories of the slots come last (marker-history.ts).
 */
export const PAGE_VERSION = 1;
export const PAGE_FIXED_BYTES = 8;
