/** Size and time units for settings. */
export const KIB = 1024;
export const MIB: number = 1024 * KIB;
export const GIB: number = 1024 * MIB;
export const MINUTE = 60_000;
export const DAY: number = 24 * 60 * MINUTE;
