/** Generates the OpenAPI 3.1 document from the descriptors, routes and field rules that serve the API. */
import { ScalarType, type DescField, type DescMethod } from '@bufbuild/protobuf';
import { DEVICE_FIELDS, USER_FIELDS } from '../../core/rules/field-limits.ts';
import {
  ErrorSchema,
  LimitsSchema,
  SessionService,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import { ReadAheadSchema } from '../../proto/gen/parley/events/v1/events_pb.ts';
import { EditSchema, ReactionSchema, TargetSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { JsonObject, JsonValue } from '../../proto/json-value.ts';
import { CONVERSATION_FIELDS, MY_FIELDS } from '../../api/validation/limits.ts';
import { METHOD_RULES } from '../../api/methods/method-table.ts';
import { REQUEST_HEAD_BYTES_MAX } from '../http/http1-server.ts';
import { getHttpBinding, getMethod, type HttpBinding } from '../../api/codecs/methods.ts';
import { SERVER_METHODS, type ServerMethod } from '../../api/codecs/server-methods.ts';
import { API_TEXTS } from './api-texts.ts';
import { CONDITION_FIELD, getHeaderFields } from '../http/header-fields.ts';
import {
  SchemaRegistry,
  describeField,
  getDescription,
  getRule,
  toListSchema,
  toRequestSchema,
  toScalarSchema,
} from './json-schemas.ts';
import { getExampleFields, getFieldType } from './plain/fields.ts';
import type { PlainRoute } from './plain/plain-api.ts';
import { getPlainRule } from './plain/plain-rules.ts';
import { PLAIN_ROW_SCHEMAS, getPlainResponseSchema } from './plain/response-schemas.ts';
import { IDEMPOTENCY_KEY } from '../http/safety-headers.ts';
import { PATCH_RESOURCE_FIELDS, type Route, type RouteTable } from './routes.ts';
import { getHeaderRule } from '../../api/codecs/server-headers.ts';

interface Operation {
  readonly verb: string;
  readonly path: string;
  /** Starts with the path parameters, in the order of the path. */
  readonly parameters: readonly JsonObject[];
  readonly spec: JsonObject;
}

/** An operation whose request and response are defined in proto/. */
interface MethodOperation extends HttpBinding {
  readonly id: string;
  readonly descriptor: DescMethod;
  readonly security: JsonValue;
  /** Defaults to the fields of the method's request. */
  readonly fields?: readonly DescField[];
  readonly headers?: readonly JsonObject[];
  readonly responseHeaders?: JsonObject;
  readonly otherResponses?: JsonObject;
}

const PARAMETER = /\{(\w+)\}/g;
const STRING = { type: 'string' };
const STRINGS = { type: 'array', items: STRING };
const BOOLEAN = { type: 'boolean' };
const ERROR = toResponse('An error, with its reason', { $ref: '#/components/schemas/Error' });
const ERRORS = {
  '431': { $ref: '#/components/responses/HeadersTooLarge' },
  '4XX': ERROR,
  '5XX': ERROR,
};
const HEADERS_TOO_LARGE = {
  ...ERROR,
  description: `The URL and headers exceed ${REQUEST_HEAD_BYTES_MAX} bytes. The reason is PAYLOAD_TOO_LARGE.`,
};
const CONFLICT = {
  ...ERROR,
  description: 'The resource has changed since that ETag. The request had no effect.',
};
const KEY_HEADER = toHeader('Idempotency-Key', { ...STRING, pattern: IDEMPOTENCY_KEY.source });
const SECURITY = {
  all: [],
  'signed-in': [{ token: [] }],
  services: [{ serviceToken: [] }],
  backends: [{ serviceToken: [] }],
  itself: [{ token: [] }],
};
const SECURITY_SCHEMES = {
  token: { type: 'http', scheme: 'bearer', description: 'The access token of a user or a bot.' },
  serviceToken: {
    type: 'http',
    scheme: 'bearer',
    description:
      'A token from `parley token create`. The `server` scope grants every scope under /v1/server.',
  },
};
const DESCRIPTION =
  'Request schemas describe the canonical form. The server also accepts proto field names, numbers and booleans as ' +
  'strings, and a single value in place of a list. It treats null as absent, except that null clears a field in a ' +
  'PATCH request. In an update, an empty value such as `name: ""` or `custom: {}` replaces the stored value, so omit ' +
  'the fields that you want to keep. An invalid item of a batch fails on its own, in a response with status 200.';
/** The fields of each resource that a PATCH request can change. */
const WRITABLE_FIELDS: Readonly<Record<string, readonly string[]>> = {
  user: USER_FIELDS,
  device: DEVICE_FIELDS,
  conversation: [...CONVERSATION_FIELDS, 'encryption'],
  me: MY_FIELDS,
};
/** In a PATCH request, null clears any other field. */
const NOT_CLEARABLE: ReadonlySet<string> = new Set([
  'User.username',
  'Conversation.name',
  'Conversation.settings',
  'Conversation.encryption',
  'Edit.message',
]);
/** The fields that replace `body` in the routes whose path determines the kind of send. */
const SHORTCUT_FIELDS: Readonly<Record<string, readonly DescField[]>> = {
  'Messages.Edit': [TargetSchema.field.sequence, EditSchema.field.message],
  'Messages.Delete': [TargetSchema.field.sequence],
  'Messages.React': [TargetSchema.field.sequence, ReactionSchema.field.emoji],
  'Messages.Unreact': [TargetSchema.field.sequence, ReactionSchema.field.emoji],
};

export function buildOpenApiDocument(
  routes: RouteTable,
  plain: Iterable<PlainRoute>,
  serverUrl: string,
): JsonObject {
  const schemas = new SchemaRegistry();
  const methods = [
    ...routes.all().map(({ path, route }) => describeRoute(path, route)),
    ...SessionService.methods
      .filter(({ methodKind }) => methodKind === 'unary')
      .map(describeSessionMethod),
    ...SERVER_METHODS.map(describeServerMethod),
  ];
  const paths = groupByPath([
    ...methods.map((method) => buildOperation(method, schemas)),
    ...Array.from(plain, buildPlainOperation),
    ...buildDiscoveryOperations(schemas),
  ]);
  return {
    openapi: '3.1.0',
    info: {
      title: 'Parley',
      version: 'v1',
      description: DESCRIPTION,
      license: { name: 'Apache-2.0' },
    },
    servers: [{ url: serverUrl }],
    paths,
    components: {
      schemas: { ...schemas.all(), ...PLAIN_ROW_SCHEMAS, Error: buildErrorSchema(schemas) },
      responses: { HeadersTooLarge: HEADERS_TOO_LARGE },
      securitySchemes: SECURITY_SCHEMES,
    },
  };
}

/** OpenAPI treats paths that differ only in their parameter names as the same path, so the first names are used. */
function groupByPath(operations: readonly Operation[]): JsonObject {
  const paths: Record<string, Record<string, JsonValue>> = {};
  const named = new Map<string, string>();
  for (const { verb, path, parameters, spec } of operations) {
    const form = path.replaceAll(PARAMETER, '{}');
    const shown = named.get(form) ?? path;
    named.set(form, shown);
    const names = getPathParameters(shown).map((name) => ({ name }));
    (paths[shown] ??= {})[verb.toLowerCase()] = {
      ...spec,
      parameters: parameters.map((parameter, i) => ({ ...parameter, ...names[i] })),
    };
  }
  return paths;
}

function describeRoute(path: string, route: Route): MethodOperation {
  const { method, verb, status, name: id = method } = route;
  const { key, hasCondition, hasEtag, isCacheable } = getHeaderFields(method);
  return {
    id,
    verb,
    path,
    status,
    descriptor: getMethod(method).descriptor,
    security: SECURITY[METHOD_RULES[method].callers],
    fields: getRouteFields(route),
    headers: [
      ...(hasCondition ? [toHeader('If-Match')] : []),
      ...(key === undefined ? [] : [KEY_HEADER]),
      ...(isCacheable ? [toHeader('If-None-Match')] : []),
    ],
    responseHeaders: {
      ...(hasEtag && { ETag: { schema: STRING } }),
      ...(key !== undefined && { 'Idempotent-Replayed': { schema: STRING } }),
    },
    otherResponses: {
      ...(isCacheable && { '304': { description: 'Not modified' } }),
      ...(hasCondition && { '412': CONFLICT }),
    },
  };
}

/** The body of a PATCH request is the resource itself, and its fields imply the update mask. */
function getRouteFields({ method, name = '' }: Route): readonly DescField[] {
  return getMethod(method).descriptor.input.fields.flatMap((field) => {
    const { jsonName, message } = field;
    if (jsonName === CONDITION_FIELD || jsonName === 'updateMask') return [];
    if (name === 'Messages.Get' && jsonName !== 'conversationId' && jsonName !== 'sequence')
      return [];
    if (jsonName === 'body') return SHORTCUT_FIELDS[name] ?? [field];
    if (jsonName !== PATCH_RESOURCE_FIELDS[method] || message === undefined) return [field];
    return message.fields.filter((own) => WRITABLE_FIELDS[jsonName]?.includes(own.jsonName));
  });
}

function describeSessionMethod(descriptor: DescMethod): MethodOperation {
  return {
    ...getHttpBinding(descriptor),
    id: `Session.${descriptor.name}`,
    descriptor,
    security: SECURITY['signed-in'],
  };
}

function describeServerMethod({ descriptor, http, scope }: ServerMethod): MethodOperation {
  const { key, condition } = getHeaderRule(descriptor);
  const hasKey = key !== 'read' && key !== 'session';
  const hasCondition = condition === 'request' || condition === 'response';
  return {
    ...http,
    id: `Server.${descriptor.name}`,
    descriptor,
    security: [{ serviceToken: [scope] }],
    headers: [
      ...(hasCondition ? [toHeader('If-Match')] : []),
      ...(hasKey ? [toHeader('Idempotency-Key')] : []),
    ],
    responseHeaders: {
      ...('etag' in descriptor.output.field && { ETag: { schema: STRING } }),
      ...(hasKey && key !== 'messages' && { 'Idempotent-Replayed': { schema: STRING } }),
    },
    otherResponses: hasCondition ? { '412': CONFLICT } : {},
  };
}

function buildOperation(method: MethodOperation, schemas: SchemaRegistry): Operation {
  const { id, verb, path, status, descriptor, security } = method;
  const { fields = descriptor.input.fields, headers = [], responseHeaders = {} } = method;
  const inPath = getPathParameters(path).flatMap((name) =>
    fields.filter(({ jsonName }) => jsonName === name),
  );
  const others = fields.filter((field) => !inPath.includes(field));
  // A password must not be sent in a URL, which proxies log.
  const usesQuery =
    verb === 'GET' || (verb === 'DELETE' && !('password' in descriptor.input.field));
  const clearable = others.filter(
    (field) =>
      field.parent !== descriptor.input &&
      !NOT_CLEARABLE.has(`${field.parent.name}.${field.jsonName}`),
  );
  const body =
    usesQuery || others.length === 0
      ? undefined
      : schemas.getObjectSchema(others, 'request', clearable);
  const success = {
    description: 'Success',
    ...(Object.keys(responseHeaders).length > 0 && { headers: responseHeaders }),
    ...(status !== 204 && {
      content: toJsonContent(schemas.reference(descriptor.output, 'response')),
    }),
  };
  return {
    verb,
    path,
    parameters: [
      ...buildParameters(inPath, '', schemas).map((parameter) => ({
        ...parameter,
        in: 'path',
        required: true,
      })),
      ...(usesQuery ? buildParameters(others, '', schemas) : []),
      ...headers,
    ],
    spec: {
      operationId: id,
      ...getDescription(id),
      tags: id.split('.', 1),
      security,
      ...(body && { requestBody: { required: 'required' in body, content: toJsonContent(body) } }),
      responses: { [status]: success, ...method.otherResponses, ...ERRORS },
    },
  };
}

/** In a query string, nested fields use dot notation, as in `cursor.epoch=1`. */
function buildParameters(
  fields: readonly DescField[],
  prefix: string,
  schemas: SchemaRegistry,
): JsonObject[] {
  return fields.flatMap((field): JsonObject[] => {
    const name = `${prefix}${field.jsonName}`;
    // Its lists of shards can exceed the limit for a URL.
    if (field.message === ReadAheadSchema) return [];
    if (field.fieldKind === 'message')
      return buildParameters(field.message.fields, `${name}.`, schemas);
    const schema = schemas.getFieldSchema(field, 'request');
    const { required = false } = getRule(field);
    return [{ name, in: 'query', required, ...describeField(field), schema }];
  });
}

function buildPlainOperation(route: PlainRoute): Operation {
  const { verb, path, fields, required, admits, takesKey } = route;
  const inPath = getPathParameters(path);
  const parameters = (verb === 'GET' ? fields : inPath).map((name) => ({
    name,
    in: inPath.includes(name) ? 'path' : 'query',
    required: required.includes(name),
    schema: getPlainFieldSchema(route, name),
  }));
  const isDownload = verb === 'GET' && fields.includes('media_id');
  const success = toResponse(
    API_TEXTS.get(`${verb} ${path}`) ?? 'Success',
    getPlainResponseSchema(verb, path),
  );
  return {
    verb,
    path,
    parameters: [...parameters, ...(takesKey ? [KEY_HEADER] : [])],
    spec: {
      operationId: `Plain.${verb.toLowerCase()}${path.replaceAll(/\/\{?|\}/g, '-').replace(/-$/, '')}`,
      tags: ['Plain'],
      security: SECURITY[admits],
      ...(verb !== 'GET' && { requestBody: { required: true, content: buildPlainBodies(route) } }),
      responses: { [isDownload ? '302' : '2XX']: success, ...ERRORS },
    },
  };
}

/** Returns the accepted request bodies: JSON, a form with a file, or a raw file. */
function buildPlainBodies(route: PlainRoute): JsonObject {
  const { verb, fields, required, handleUpload } = route;
  const file = { type: 'string', format: 'binary', contentMediaType: 'application/octet-stream' };
  if (verb === 'PUT') return { 'application/octet-stream': { schema: file } };
  const properties = Object.fromEntries(
    fields.map((name) => [name, getPlainFieldSchema(route, name)]),
  );
  const example = getExampleFields(fields).map((name) => [
    name,
    getFieldType(name) === 'array' ? [] : '',
  ]);
  const json = toJsonContent({
    ...toRequestSchema(properties, required),
    'x-template': Object.fromEntries(example) as JsonObject,
  });
  const form = {
    schema: {
      type: 'object',
      properties: { kind: properties['kind'] ?? {}, file },
      required: ['file'],
    },
  };
  return handleUpload === undefined ? json : { ...json, 'multipart/form-data': form };
}

function getPlainFieldSchema({ path, required }: PlainRoute, name: string): JsonObject {
  const type = getFieldType(name);
  const rule = {
    ...getPlainRule(path, name),
    ...(required.includes(name) && { required: true as const }),
  };
  const schema = toScalarSchema(type === 'integer' ? ScalarType.INT64 : ScalarType.STRING, rule);
  return type === 'array' ? toListSchema(schema, rule) : schema;
}

/** Describes the endpoints that are not defined in proto/. */
function buildDiscoveryOperations(schemas: SchemaRegistry): Operation[] {
  const gateway = toObject({
    url: STRING,
    region: STRING,
    load: { type: 'number', description: 'From 0 (idle) to 1 (full)' },
    draining: { ...BOOLEAN, description: 'The gateway accepts no new connections' },
  });
  const meta = toObject(
    {
      featureLevel: { type: 'integer' },
      features: STRINGS,
      webSocketUrl: STRING,
      limits: schemas.reference(LimitsSchema, 'response'),
    },
    {
      signup: toObject({ mode: STRING, isFirst: BOOLEAN }, { check: STRING }),
      signIn: toObject(
        { passwords: BOOLEAN, emails: BOOLEAN, signupDomains: STRINGS },
        { provider: toObject({ name: STRING }), hasUnclaimed: BOOLEAN },
      ),
      push: toObject({ webPushKey: STRING }),
    },
  );
  const describe = (operationId: string, description: string, schema: JsonObject): JsonObject => ({
    operationId,
    description,
    tags: operationId.split('.', 1),
    security: SECURITY.all,
    responses: { '200': toResponse('Success', schema), ...ERRORS },
  });
  return [
    {
      verb: 'GET',
      path: '/v1/meta',
      parameters: [],
      spec: describe(
        'Meta.Get',
        "Returns the server's features, limits and sign-in methods.",
        meta,
      ),
    },
    {
      verb: 'GET',
      path: '/v1/gateways',
      parameters: [{ name: 'region', in: 'query', schema: STRING }],
      spec: describe('Gateways.List', 'Lists the gateways. Connect to the first one.', {
        type: 'array',
        items: gateway,
      }),
    },
  ];
}

/** An HTTP error has the fields of an error frame, and `details` for Connect clients. */
function buildErrorSchema(schemas: SchemaRegistry): JsonObject {
  const { properties } = schemas.getObjectSchema(ErrorSchema.fields, 'response');
  const details = { type: 'array', items: toObject({ type: STRING, value: STRING }) };
  return toObject(
    { code: STRING, reason: STRING, message: STRING },
    { ...(properties as JsonObject), details },
  );
}

function getPathParameters(path: string): readonly string[] {
  return [...path.matchAll(PARAMETER)].map(([, name = '']) => name);
}

function toObject(required: JsonObject, optional: JsonObject = {}): JsonObject {
  return {
    type: 'object',
    properties: { ...required, ...optional },
    required: Object.keys(required),
  };
}

function toHeader(name: string, schema: JsonObject = STRING): JsonObject {
  return { name, in: 'header', schema };
}

function toResponse(description: string, schema: JsonObject): JsonObject {
  return { description, content: toJsonContent(schema) };
}

function toJsonContent(schema: JsonObject): JsonObject {
  return { 'application/json': { schema } };
}
