import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { Validator } from '@seriousme/openapi-schema-validator';
import { SessionService } from '../../proto/gen/parley/client/v1/session_pb.ts';
import { RULE_TABLES } from '../../api/validation/request-rules.ts';
import { METHOD_TABLE } from '../../api/codecs/methods.ts';
import { SERVER_METHODS } from '../../api/codecs/server-methods.ts';
import { HttpFixture } from '../testing/http-fixture.ts';
import { getSchemaName } from './schema-name.ts';

interface Operation {
  readonly operationId: string;
  readonly description?: string;
  readonly parameters: readonly { name: string; in: string }[];
  readonly requestBody?: {
    content: Record<string, { schema: { properties: object; 'x-template'?: object } }>;
  };
}

describe('/v1/openapi.json', () => {
  const fixture = new HttpFixture();
  afterEach(() => fixture.end());

  it('lists every method once with its path parameters, and has no dangling references', async () => {
    await fixture.open();
    const { status, json, text } = await fixture.request('GET /v1/openapi.json');
    assert.equal(status, 200);
    const paths = json['paths'] as Record<string, Record<string, Operation>>;
    const operations = Object.entries(paths).flatMap(([path, verbs]) =>
      Object.values(verbs).map((operation) => ({ path, ...operation })),
    );
    const ids = operations.map(({ operationId }) => operationId);
    assert.equal(new Set(ids).size, ids.length);
    for (const method of [
      ...METHOD_TABLE.keys(),
      'Gateways.List',
      'Meta.Get',
      'Session.Poll',
      'Server.UpsertUser',
    ])
      assert.ok(ids.includes(method), method);
    for (const { path, parameters } of operations) {
      const named = [...path.matchAll(/\{(\w+)\}/g)].map(([, name]) => name);
      const given = parameters.filter((one) => one.in === 'path').map(({ name }) => name);
      assert.deepEqual(given, named, path);
    }
    const forms = Object.keys(paths).map((path) => path.replaceAll(/\{\w+\}/g, '{}'));
    assert.equal(new Set(forms).size, forms.length, 'no path twice under other names');
    const { schemas } = json['components'] as { schemas: object };
    for (const [, name = ''] of text.matchAll(/#\/components\/schemas\/(\w+)/g))
      assert.ok(name in schemas, name);
    const edit = paths['/v1/conversations/{conversationId}/messages/{sequence}']?.['patch'];
    const body = edit?.requestBody?.content['application/json']?.schema.properties ?? {};
    assert.ok('message' in body && !('body' in body));
    const upsert =
      paths['/v1/server/users/{id}']?.['put']?.requestBody?.content['application/json'];
    assert.partialDeepStrictEqual(upsert?.schema.properties, {
      custom: { type: ['object', 'null'] },
    });
    const plain = paths['/messages']?.['post']?.requestBody?.content['application/json']?.schema;
    assert.deepEqual(plain?.['x-template'], { receiver_id: '', content: '' });
    const bodies = (path: string, verb: string): string[] =>
      Object.keys(paths[path]?.[verb]?.requestBody?.content ?? {});
    assert.equal(
      paths['/v1/auth/login']?.['post']?.description?.split('.')[0],
      'Signs in with a username and password',
    );
    const { Commit } = schemas as Record<
      string,
      { properties: Record<string, { description?: string }> }
    >;
    assert.match(Commit?.properties['queued']?.description ?? '', /^The number of recipients who/);
    assert.deepEqual(bodies('/media/{media_id}', 'put'), ['application/octet-stream']);
    assert.deepEqual(bodies('/upload', 'post'), ['application/json', 'multipart/form-data']);
  });

  it('publishes the field rules for requests, and leaves responses open', async () => {
    await fixture.open();
    const { json } = await fixture.request('GET /v1/openapi.json');
    const signUp = {
      required: ['username', 'password'],
      properties: { username: { pattern: '^[a-z0-9._-]{3,50}$' }, password: { minLength: 8 } },
    };
    assert.partialDeepStrictEqual(json['paths'], {
      '/v1/auth/signup': {
        post: { requestBody: { content: { 'application/json': { schema: signUp } } } },
      },
      '/v1/server/messages': { post: { security: [{ serviceToken: ['messages:send'] }] } },
    });
    const { schemas } = json['components'] as { schemas: Record<string, object> };
    assert.partialDeepStrictEqual(schemas, {
      ConversationSettingsInput: { properties: { history: { enum: ['from_join', 'all'] } } },
      TextInput: { properties: { body: { maxLength: 8000 } } },
      User: { properties: { username: { type: 'string' } } },
      ServerUser: { properties: { custom: { type: 'object', additionalProperties: true } } },
    });
    assert.doesNotMatch(JSON.stringify(schemas['ConversationSettings']), /"enum"/);
  });

  it("spells a field's name as in JSON, but not a value that has the same name", async () => {
    await fixture.open();
    const { json } = await fixture.request('GET /v1/openapi.json');
    const { schemas } = json['components'] as { schemas: Record<string, object> };
    assert.match(JSON.stringify(schemas['Sealed']), /`mentionAll`/);
    for (const name of ['Entity', 'GetPermissionsResponse']) {
      assert.match(JSON.stringify(schemas[name]), /\bmention_all\b/);
      assert.doesNotMatch(JSON.stringify(schemas[name]), /\bmentionAll\b/);
    }
  });

  it('has rules only for fields that exist, and one rule per field', () => {
    const methods = [...METHOD_TABLE.values(), ...SERVER_METHODS].map(
      ({ descriptor }) => descriptor,
    );
    const messages = new Set([...methods, ...SessionService.methods].map(({ input }) => input));
    const fields = new Set<string>();
    for (const message of messages)
      for (const field of message.fields) {
        fields.add(`${getSchemaName(message.typeName)}.${field.jsonName}`);
        if (field.message) messages.add(field.message);
      }
    for (const [message, rules] of RULE_TABLES.flatMap((table) => Object.entries(table)))
      for (const [field, { pattern }] of Object.entries(rules)) {
        assert.ok(fields.delete(`${message}.${field}`), `${message}.${field}`);
        assert.equal(pattern?.flags ?? '', '');
      }
  });

  it("is valid OpenAPI 3.1, and lists each method's request and response headers", async () => {
    await fixture.open();
    const { json } = await fixture.request('GET /v1/openapi.json');
    const { valid, errors } = await new Validator().validate(json);
    assert.ok(valid, JSON.stringify(errors));
    const paths = json['paths'] as Record<string, Record<string, Operation>>;
    const getHeaders = (path: string, verb: string): string[] =>
      (paths[path]?.[verb]?.parameters ?? [])
        .filter((one) => one.in === 'header')
        .map(({ name }) => name);
    const message = '/v1/conversations/{conversationId}/messages/{sequence}';
    assert.deepEqual(getHeaders(message, 'patch'), ['Idempotency-Key']);
    assert.deepEqual(getHeaders('/v1/conversations', 'post'), ['Idempotency-Key']);
    assert.deepEqual(getHeaders('/v1/users/me', 'patch'), ['If-Match']);
    assert.deepEqual(getHeaders('/send-message', 'post'), ['Idempotency-Key']);
    assert.deepEqual(getHeaders('/v1/users/{userId}', 'get'), ['If-None-Match']);
    assert.deepEqual(getHeaders('/v1/conversations/{conversationId}', 'get'), []);
  });
});
