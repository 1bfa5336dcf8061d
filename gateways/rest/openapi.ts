/**
 * Generates the OpenAPI 3.1 document for the API under /v1 and for the plain API. The /v1 part is generated from the
 * same descriptors and routes that serve the API.
 */
import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import type { JsonObject, JsonValue } from '../../proto/json-value.ts';
import { EditSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import { ErrorInfoSchema } from '../../proto/gen/parley/v1/errors_pb.ts';
import { getMethod } from '../methods.ts';
import { PUBLIC_METHODS } from '../api/method-names.ts';
import { API_TEXTS } from './api-texts.ts';
import { CONDITION_FIELD, getHeaderFields } from './header-fields.ts';
import { PLAIN_ROW_SCHEMAS, getPlainResponseSchema } from './plain/response-schemas.ts';
import { getFieldType, getExampleFields } from './plain/fields.ts';
import type { PlainRoute } from './plain/plain-api.ts';
import { PATCH_RESOURCE_FIELDS, type Route, type RouteTable } from './routes.ts';

const PARAMETER = /\{(\w+)\}/g;
const JSON_TYPE = 'application/json';
const ERROR: JsonObject = {
  description: 'An error, with its reason',
  content: { [JSON_TYPE]: { schema: { $ref: '#/components/schemas/Error' } } },
};

/** The only endpoint that clients in other languages need but that is not defined in proto/. */
const GATEWAYS: JsonObject = {
  get: {
    operationId: 'Gateways.List',
    tags: ['Gateways'],
    security: [],
    parameters: [{ name: 'region', in: 'query', schema: { type: 'string' } }],
    responses: {
      '200': {
        description: 'All gateways. Connect to the first one.',
        content: { [JSON_TYPE]: { schema: { type: 'array', items: buildGatewaySchema() } } },
      },
    },
  },
};

export function buildOpenApiDocument(
  routes: RouteTable,
  plain: Iterable<PlainRoute>,
  serverUrl: string,
): JsonObject {
  const schemas = new SchemaRegistry();
  const paths: Record<string, Record<string, JsonValue>> = {};
  // OpenAPI treats paths that differ only in their parameter names as the same path.
  const named = new Map<string, string>();
  for (const { path, route } of routes.all()) {
    const form = path.replaceAll(PARAMETER, '{}');
    const shown = named.get(form) ?? path;
    named.set(form, shown);
    const operation = buildOperation(route, getPathParameters(path), schemas);
    const inPath = getPathParameters(shown).map((name, i) => ({ ...operation.inPath[i], name }));
    (paths[shown] ??= {})[route.verb.toLowerCase()] = {
      ...operation.rest,
      parameters: [...inPath, ...operation.parameters],
    };
  }
  for (const route of plain)
    (paths[route.path] ??= {})[route.verb.toLowerCase()] = buildPlainOperation(route);
  return {
    openapi: '3.1.0',
    info: { title: 'Parley', version: 'v1', license: { name: 'Apache-2.0' } },
    servers: [{ url: serverUrl }],
    paths: { ...paths, '/v1/gateways': GATEWAYS },
    components: {
      schemas: { ...schemas.all(), ...PLAIN_ROW_SCHEMAS, Error: buildErrorSchema() },
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
    },
  };
}

function buildPlainOperation(route: PlainRoute): JsonObject {
  const { verb, path, fields, admits, takesKey } = route;
  const getFieldSchema = (name: string): JsonObject => {
    const type = getFieldType(name);
    return type === 'array' ? { type, items: { type: 'string' } } : { type };
  };
  const properties = Object.fromEntries(fields.map((name) => [name, getFieldSchema(name)]));
  const example = getExampleFields(fields).map((name) => [
    name,
    getFieldType(name) === 'array' ? [] : '',
  ]);
  const body = { type: 'object', properties, examples: [Object.fromEntries(example)] };
  const isRead = verb === 'GET';
  const inPath = getPathParameters(path);
  const others = fields.filter((name) => !inPath.includes(name));
  const schema = getPlainResponseSchema(verb, path);
  const description = API_TEXTS.get(`${verb} ${path}`) ?? 'Done';
  const answer = { description, content: { [JSON_TYPE]: { schema } } };
  return {
    operationId: `Plain.${verb.toLowerCase()}${path.replaceAll(/\/\{?|\}/g, '-').replace(/-$/, '')}`,
    tags: ['Plain'],
    security: admits === 'all' ? [] : [{ token: [] }],
    parameters: [
      ...inPath.map((name) => ({ name, in: 'path', required: true, schema: getFieldSchema(name) })),
      ...(isRead
        ? others.map((name) => ({ name, in: 'query', schema: getFieldSchema(name) }))
        : []),
      ...(takesKey ? [toHeaderParameter('Idempotency-Key')] : []),
    ],
    ...(isRead ? {} : { requestBody: { content: buildPlainBodies(route, body) } }),
    responses: { '2XX': answer, default: ERROR },
  };
}

/** Returns the accepted request bodies: JSON, a form with a file, or a raw file. */
function buildPlainBodies({ verb, handleUpload }: PlainRoute, body: JsonObject): JsonObject {
  if (verb === 'PUT') return { 'application/octet-stream': {} };
  const file = { type: 'string', contentMediaType: 'application/octet-stream' };
  const form = { schema: { type: 'object', properties: { file } } };
  const json = { [JSON_TYPE]: { schema: body } };
  return handleUpload === undefined ? json : { ...json, 'multipart/form-data': form };
}

interface Operation {
  readonly inPath: readonly JsonObject[];
  /** The query and header parameters. */
  readonly parameters: readonly JsonObject[];
  readonly rest: JsonObject;
}

function buildOperation(
  route: Route,
  inPath: readonly string[],
  schemas: SchemaRegistry,
): Operation {
  const { method, verb, status, name = method } = route;
  const { input, output } = getMethod(method).descriptor;
  const fields = new Map(input.fields.map((field) => [field.jsonName, field]));
  const { key, hasCondition, isCacheable } = getHeaderFields(method);
  const others = [...fields.values()].filter(
    ({ jsonName }) => !inPath.includes(jsonName) && jsonName !== CONDITION_FIELD,
  );
  const body =
    verb === 'GET' || verb === 'DELETE' ? undefined : getBodyFields(route, others, schemas);
  const answer = { [JSON_TYPE]: { schema: schemas.reference(output) } };
  return {
    inPath: inPath.map((parameter) => {
      const field = fields.get(parameter);
      const schema = field ? schemas.getFieldSchema(field) : { type: 'string' };
      return {
        in: 'path',
        required: true,
        ...(field && getDescription(getQualifiedName(field))),
        schema,
      };
    }),
    parameters: [
      ...(verb === 'GET' ? buildQueryParameters(others, '', schemas) : []),
      ...(hasCondition ? [toHeaderParameter('If-Match')] : []),
      ...(key === undefined ? [] : [toHeaderParameter('Idempotency-Key')]),
      ...(isCacheable ? [toHeaderParameter('If-None-Match')] : []),
    ],
    rest: {
      operationId: name,
      ...getDescription(name),
      tags: [method.split('.')[0] ?? ''],
      security: PUBLIC_METHODS.has(method) ? [] : [{ token: [] }],
      ...(body === undefined
        ? {}
        : { requestBody: { content: { [JSON_TYPE]: { schema: body } } } }),
      responses: {
        [String(status)]: {
          description: 'Done',
          ...buildResponseHeaders(method),
          ...(status === 204 ? {} : { content: answer }),
        },
        ...(isCacheable ? { '304': { description: 'Not modified' } } : {}),
        ...(hasCondition
          ? {
              '412': {
                ...ERROR,
                description: 'The resource has changed since that ETag. The request had no effect.',
              },
            }
          : {}),
        default: ERROR,
      },
    },
  };
}

/** Returns the fields in the request body. For a PATCH, these are the resource's own fields. */
function getBodyFields(
  { method, name }: Route,
  others: readonly DescField[],
  schemas: SchemaRegistry,
): JsonObject | undefined {
  const resource = others.find(
    ({ jsonName }) => jsonName === PATCH_RESOURCE_FIELDS[method],
  )?.message;
  if (resource) return schemas.reference(resource);
  // If the path determines the kind of send, the body contains only the fields common to all sends and, for an edit,
  // the new text.
  const rest = name === undefined ? others : others.filter(({ jsonName }) => jsonName !== 'body');
  const edited = name === 'Messages.Edit' ? [EditSchema.field.message] : [];
  const all = [...edited, ...rest];
  return all.length === 0 ? undefined : toObjectSchema(all, schemas);
}

function getPathParameters(path: string): readonly string[] {
  return [...path.matchAll(PARAMETER)].map(([, name = '']) => name);
}

/** In a query string, nested fields use dot notation, as in `cursor.epoch=1`. */
function buildQueryParameters(
  fields: readonly DescField[],
  before: string,
  schemas: SchemaRegistry,
): JsonObject[] {
  return fields.flatMap((field) =>
    field.fieldKind === 'message'
      ? buildQueryParameters(field.message.fields, `${before}${field.jsonName}.`, schemas)
      : [
          {
            name: `${before}${field.jsonName}`,
            in: 'query',
            ...getDescription(getQualifiedName(field)),
            schema: schemas.getFieldSchema(field),
          },
        ],
  );
}

function toHeaderParameter(name: string): JsonObject {
  return { name, in: 'header', schema: { type: 'string' } };
}

function buildResponseHeaders(method: Route['method']): JsonObject {
  const { key, hasEtag } = getHeaderFields(method);
  const headers = {
    ...(hasEtag ? { ETag: { schema: { type: 'string' } } } : {}),
    ...(key === undefined ? {} : { 'Idempotent-Replayed': { schema: { type: 'string' } } }),
  };
  return Object.keys(headers).length === 0 ? {} : { headers };
}

function toObjectSchema(fields: readonly DescField[], schemas: SchemaRegistry): JsonObject {
  return {
    type: 'object',
    properties: Object.fromEntries(
      fields.map((field) => [
        field.jsonName,
        { ...schemas.getFieldSchema(field), ...getDescription(getQualifiedName(field)) },
      ]),
    ),
  };
}

function getQualifiedName({ parent, jsonName }: DescField): string {
  return `${parent.name}.${jsonName}`;
}

function getDescription(name: string): JsonObject {
  const description = API_TEXTS.get(name);
  return description === undefined ? {} : { description };
}

/** Collects message schemas by short name, without duplicates. */
class SchemaRegistry {
  readonly #schemas = new Map<string, JsonObject>();

  all(): JsonObject {
    return Object.fromEntries([...this.#schemas].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  reference(message: DescMessage): JsonObject {
    const { name } = message;
    if (!this.#schemas.has(name)) {
      // Register the name before visiting the fields, because a message may be recursive.
      this.#schemas.set(name, {});
      this.#schemas.set(name, { ...getDescription(name), ...toObjectSchema(message.fields, this) });
    }
    return { $ref: `#/components/schemas/${name}` };
  }

  getFieldSchema(field: DescField): JsonObject {
    switch (field.fieldKind) {
      case 'scalar':
        return toScalarSchema(field.scalar);
      case 'message':
        return this.reference(field.message);
      case 'list':
        return { type: 'array', items: this.#getItemSchema(field) };
      case 'map':
        return { type: 'object', additionalProperties: { type: 'string' } };
      case 'enum':
        return { type: 'string' };
    }
  }

  #getItemSchema(field: DescField & { readonly fieldKind: 'list' }): JsonObject {
    if (field.listKind === 'message') return this.reference(field.message);
    return field.listKind === 'scalar' ? toScalarSchema(field.scalar) : { type: 'string' };
  }
}

function toScalarSchema(type: ScalarType): JsonObject {
  switch (type) {
    case ScalarType.STRING:
      return { type: 'string' };
    case ScalarType.BOOL:
      return { type: 'boolean' };
    case ScalarType.BYTES:
      return { type: 'string', contentEncoding: 'base64' };
    case ScalarType.DOUBLE:
    case ScalarType.FLOAT:
      return { type: 'number' };
    default:
      return { type: 'integer' };
  }
}

function buildGatewaySchema(): JsonObject {
  return {
    type: 'object',
    properties: {
      url: { type: 'string' },
      region: { type: 'string' },
      load: { type: 'number', description: 'From 0 (idle) to 1 (full)' },
      draining: { type: 'boolean', description: 'The gateway accepts no new connections' },
    },
  };
}

function buildErrorSchema(): JsonObject {
  const own = toObjectSchema(ErrorInfoSchema.fields, new SchemaRegistry())[
    'properties'
  ] as JsonObject;
  return {
    type: 'object',
    properties: { code: { type: 'string' }, message: { type: 'string' }, ...own },
  };
}
