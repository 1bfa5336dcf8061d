/** The JSON object that an application stores with a user or a conversation. */

/** The broker checks this limit when it applies a patch, so a change needs a new feature level. */
export const CUSTOM_BYTES_MAX: number = 5 * 1024;

/** The broker compares custom data as text, and stores an empty object as an empty string. */
export function toCanonicalCustom(custom: object): string {
  return Object.keys(custom).length === 0 ? '' : stringifySorted(custom);
}

/** Sorts the keys, because protobuf libraries send them in any order. */
export function stringifySorted(json: object): string {
  return JSON.stringify(json, (_, value: unknown) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
      : value,
  );
}
