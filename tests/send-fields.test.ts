/** Fails until a new content field has a case in system/messaging/send-cases.ts. */
import assert from 'node:assert/strict';
import type { DescField, DescMessage, JsonObject } from '@bufbuild/protobuf';
import { describe, it } from 'mocha';
import { CONTENT_RULES } from '../api/validation/content-rules.ts';
import { ContentSchema } from '../proto/gen/parley/v1/content_pb.ts';
import { SAMPLE_CASES } from './system/messaging/send-cases.ts';

/** A read-only field is rejected as a whole, so its own fields need no case. */
function listFields(type: DescMessage): DescField[] {
  return type.fields.flatMap((field) =>
    field.message === undefined ||
    (type === ContentSchema && CONTENT_RULES.Content[field.jsonName]?.readOnly)
      ? [field]
      : [field, ...listFields(field.message)],
  );
}

function listSetFields(type: DescMessage, json: JsonObject): DescField[] {
  return type.fields.flatMap((field) =>
    [json[field.jsonName] ?? []]
      .flat()
      .flatMap((value) => [
        field,
        ...(field.message ? listSetFields(field.message, value as JsonObject) : []),
      ]),
  );
}

describe('the cases for the send paths', () => {
  it('set every content field', () => {
    const sent = Object.values(SAMPLE_CASES).flatMap(({ body }) =>
      listSetFields(ContentSchema, body),
    );
    const missing = listFields(ContentSchema).filter((field) => !sent.includes(field));
    assert.deepEqual(missing.map(String), []);
  });
});
