/** Reads a request's `custom`, which replaces the custom data, or its `customPatch`, which changes part of it. */
import { badField } from '../../../api/validation/field-errors.ts';
import { mergePatch } from '../../../core/rules/merge-patch.ts';
import type { JsonObject } from '../../../proto/json-value.ts';
import { serializeCustom } from './request-rules.ts';

/** Returns a function from the stored JSON text to the new text, which throws BAD_FIELD if the result is too large. */
export function readCustomChange(request: {
  readonly custom?: JsonObject | undefined;
  readonly customPatch?: JsonObject | undefined;
}): ((current: string) => string) | undefined {
  const { custom, customPatch } = request;
  if (custom !== undefined) {
    if (customPatch !== undefined)
      throw badField('customPatch', 'cannot be combined with custom: set only one of them');
    const text = serializeCustom(custom);
    return () => text;
  }
  if (customPatch === undefined) return undefined;
  serializeCustom(customPatch, 'customPatch');
  return (current) => serializeCustom(mergePatch(JSON.parse(current || '{}'), customPatch));
}
