/**
 * Converts protobuf messages and their field rules to JSON Schema. A message has a separate schema for requests, because
 * responses may gain fields and constants, and may contain data that was stored under earlier rules.
 */
import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { getIdPattern } from '../../core/ids.ts';
import type { JsonObject, JsonValue } from '../../proto/json-value.ts';
import { BASE64 } from '../../proto/scalars.ts';
import type { FieldRule } from '../../api/validation/field-rule.ts';
import { getFieldRule } from '../../api/validation/request-rules.ts';
import { API_TEXTS } from './api-texts.ts';
import { getSchemaName } from './schema-name.ts';

type Direction = 'request' | 'response';

/** In JSON frames, these fields contain the request or the response of any method. */
const INLINE_FIELDS: ReadonlySet<string> = new Set(['Call.request', 'ServerFrame.result']);
/** A request must set exactly one field of these messages. */
const UNIONS: ReadonlySet<string> = new Set(['Content', 'Target']);
/** JSON omits default values, so only fields that are never empty can be required in a response. */
const ALWAYS_RETURNED: Readonly<Partial<Record<string, readonly string[]>>> = {
  Commit: ['conversationId', 'sequence'],
  Conversation: ['conversationId'],
  Device: ['deviceId'],
  Invite: ['inviteId', 'conversationId'],
  Media: ['mediaId'],
  Member: ['userId'],
  Message: ['sequence'],
  Row: ['sequence'],
  Session: ['sessionId'],
  Tokens: ['accessToken', 'expiresInMs', 'userId', 'deviceId'],
  User: ['userId'],
  ServerConversation: ['key', 'conversationId'],
  ServerItemError: ['code', 'reason', 'message'],
  ServerMember: ['user', 'userId', 'role'],
  ServerUser: ['id', 'userId'],
};

const FLAT_OBJECT: JsonObject = {
  patternProperties: { '^': { type: ['string', 'number', 'boolean'] } },
};

/** Collects the schemas of the messages that the document refers to. */
export class SchemaRegistry {
  readonly #schemas = new Map<string, JsonObject>();

  all(): JsonObject {
    return Object.fromEntries([...this.#schemas].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  reference(message: DescMessage, direction: Direction): JsonObject {
    // Generated Java clients initialize a non-nullable map to {}, which would erase the stored object.
    if (message.typeName === 'google.protobuf.Struct')
      return {
        type: direction === 'request' ? ['object', 'null'] : 'object',
        additionalProperties: true,
      };
    const base = getSchemaName(message.typeName);
    const isRequest = direction === 'request';
    const name = isRequest && !/(Request|Input)$/.test(base) ? `${base}Input` : base;
    if (!this.#schemas.has(name)) {
      // Register the name before visiting the fields, because a message may be recursive.
      this.#schemas.set(name, {});
      this.#schemas.set(name, {
        ...getDescription(base),
        ...this.getObjectSchema(message.fields, direction),
        ...(!isRequest && omitUndefined({ required: ALWAYS_RETURNED[base] })),
        ...(isRequest && UNIONS.has(base) && { minProperties: 1, maxProperties: 1 }),
      });
    }
    return { $ref: `#/components/schemas/${name}` };
  }

  /** The fields in `nullable` also accept null. */
  getObjectSchema(
    fields: readonly DescField[],
    direction: Direction,
    nullable: readonly DescField[] = [],
  ): JsonObject {
    const properties: Record<string, JsonObject> = {};
    for (const field of fields) {
      if (direction === 'request' && getRule(field).readOnly) continue;
      const schema = this.getFieldSchema(field, direction);
      properties[field.jsonName] = {
        ...(nullable.includes(field) ? { anyOf: [schema, { type: 'null' }] } : schema),
        ...(getRule(field).isFlat && FLAT_OBJECT),
        ...describeField(field),
      };
    }
    if (direction === 'response') return { type: 'object', properties };
    const required = fields.filter((field) => getRule(field).required);
    return toRequestSchema(
      properties,
      required.map(({ jsonName }) => jsonName),
    );
  }

  getFieldSchema(field: DescField, direction: Direction): JsonObject {
    if (INLINE_FIELDS.has(getQualifiedName(field))) return { type: 'object' };
    const rule = direction === 'request' ? getRule(field) : {};
    if (field.fieldKind === 'map')
      return omitUndefined({
        type: 'object',
        additionalProperties: { type: 'string' },
        maxProperties: rule.maxItems,
      });
    const schema = field.message
      ? this.reference(field.message, direction)
      : toScalarSchema(field.scalar ?? ScalarType.STRING, rule);
    return field.fieldKind === 'list' ? toListSchema(schema, rule) : schema;
  }
}

export function getRule({ parent, jsonName }: DescField): FieldRule {
  return getFieldRule(getSchemaName(parent.typeName), jsonName);
}

export function describeField(field: DescField): JsonObject {
  return getDescription(getQualifiedName(field));
}

export function getDescription(name: string): JsonObject {
  return omitUndefined({ description: API_TEXTS.get(name) });
}

export function toRequestSchema(properties: JsonObject, required: readonly string[]): JsonObject {
  return {
    type: 'object',
    properties,
    ...(required.length > 0 && { required }),
    additionalProperties: false,
  };
}

export function toListSchema(items: JsonObject, { required, maxItems }: FieldRule): JsonObject {
  return omitUndefined({ type: 'array', items, minItems: required && 1, maxItems });
}

export function toScalarSchema(type: ScalarType, rule: FieldRule): JsonObject {
  switch (type) {
    case ScalarType.STRING:
      return toStringSchema(rule);
    case ScalarType.BOOL:
      return { type: 'boolean' };
    case ScalarType.BYTES: {
      const { minBytes = rule.required && 1, maxBytes } = rule;
      return omitUndefined({
        type: 'string',
        contentEncoding: 'base64',
        pattern: BASE64.source,
        // Padding is optional.
        minLength: minBytes && Math.ceil((minBytes * 4) / 3),
        maxLength: maxBytes && Math.ceil(maxBytes / 3) * 4,
      });
    }
    case ScalarType.INT32: {
      const { minimum = -(2 ** 31), maximum = 2 ** 31 - 1 } = rule;
      return { type: 'integer', format: 'int32', minimum, maximum };
    }
    default: {
      const { minimum = Number.MIN_SAFE_INTEGER, maximum = Number.MAX_SAFE_INTEGER } = rule;
      return { type: 'integer', format: 'int64', minimum, maximum };
    }
  }
}

function toStringSchema(rule: FieldRule): JsonObject {
  if (rule.enum !== undefined) return { type: 'string', enum: rule.enum };
  const pattern = rule.id === undefined ? rule.pattern?.source : `^${getIdPattern(rule.id)}$`;
  return omitUndefined({
    type: 'string',
    pattern,
    minLength: rule.minLength ?? (rule.required && pattern === undefined ? 1 : undefined),
    maxLength: rule.maxText ?? rule.maxLength,
  });
}

function getQualifiedName({ parent, jsonName }: DescField): string {
  return `${getSchemaName(parent.typeName)}.${jsonName}`;
}

function omitUndefined(schema: Readonly<Record<string, JsonValue | undefined>>): JsonObject {
  return Object.fromEntries(
    Object.entries(schema).filter((entry): entry is [string, JsonValue] => entry[1] !== undefined),
  );
}
