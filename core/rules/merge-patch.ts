/** JSON Merge Patch (RFC 7396): objects merge recursively, null removes a field, and any other value replaces it. */

export function mergePatch(target: unknown, patch: object): Record<string, unknown> {
  // A map treats `__proto__` like any other name.
  const merged = new Map<string, unknown>(isObject(target) ? Object.entries(target) : []);
  for (const [name, value] of Object.entries(patch)) {
    if (value === null) merged.delete(name);
    else merged.set(name, isObject(value) ? mergePatch(merged.get(name), value) : value);
  }
  return Object.fromEntries(merged);
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
