// @gate
// @group api
import assert from 'node:assert/strict';
import { ScalarType, type DescMessage, type Message } from '@bufbuild/protobuf';
import type { GenMessage } from '@bufbuild/protobuf/codegenv2';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { countDecodedFields, getCodec } from '../../proto/codec.ts';
import { UpdateConversationRequestSchema } from '../../proto/gen/parley/client/v1/conversations_pb.ts';
import { SendRequestSchema } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ClientFrameSchema } from '../../proto/gen/parley/client/v1/session_pb.ts';
import * as server from '../../proto/gen/parley/server/v1/server_pb.ts';
import { ContentSchema } from '../../proto/gen/parley/v1/content_pb.ts';
import type { Content } from '../methods/contract.ts';
import { CONTENT_BYTES_MAX } from '../validation/limits.ts';
import { checkContent } from '../messages/content.ts';
import { METHOD_RULES } from '../methods/method-table.ts';
import { DecodeBudget, SURPLUS_ELEMENTS_MAX } from './decode-budget.ts';
import { parseJson } from './decode-request.ts';
import {
  createFieldBudget,
  getItemsMax,
  getMessageBudget,
  type FieldBudget,
} from './field-budgets.ts';
import { scanJson, splitJsonArray } from './json-scanner.ts';
import { scanProtobuf } from './protobuf-scanner.ts';
import {
  decodeBody,
  delimit,
  formatPath,
  FORMATS,
  generateFloods,
  isRepeated,
  listFieldPaths,
  TABLE_METHODS,
  type Format,
} from './testing/flood-bodies.ts';

const EXCEEDED = /exceeds the decode budget/;

function repeat<T>(count: number, item: T): T[] {
  return Array<T>(count).fill(item);
}

function encode(type: DescMessage, format: Format, json: object): Uint8Array {
  const codec = getCodec(type as GenMessage<Message>);
  return format === 'json' ? Buffer.from(JSON.stringify(json)) : codec.encode(codec.fromJson(json));
}

function scan(type: DescMessage, format: Format, body: Uint8Array, budget: DecodeBudget): void {
  if (format === 'proto') scanProtobuf(body, getMessageBudget(type), budget);
  else scanJson(Buffer.from(body).toString(), getMessageBudget(type), budget);
}

/** A request that passes an exhausted budget has no surplus element, so any batch of such requests passes too. */
function assertNoSurplus(type: DescMessage, json: object): void {
  for (const format of FORMATS) {
    const budget = new DecodeBudget();
    const field = createFieldBudget({});
    for (let i = 0; i < SURPLUS_ELEMENTS_MAX; i++) {
      budget.enter(field, 2, false);
      budget.leave();
    }
    scan(type, format, encode(type, format, json), budget);
  }
}

class CountingBudget extends DecodeBudget {
  count = 0;

  override enter(field: FieldBudget, ordinal: number, isEmptyItem: boolean): void {
    this.count++;
    super.enter(field, ordinal, isEmptyItem);
  }
}

function createItem(scalar: ScalarType | undefined): unknown {
  if (scalar === ScalarType.STRING || scalar === ScalarType.BYTES) return 'AA';
  return scalar === ScalarType.BOOL ? true : 1;
}

function createSmallest({ fields: [field] }: DescMessage): object {
  assert.ok(field !== undefined);
  const item = field.message ? createSmallest(field.message) : createItem(field.scalar);
  return { [field.jsonName]: isRepeated(field) ? [item] : item };
}

describe('the decode budget', () => {
  for (const format of FORMATS)
    it(`rejects empty elements in every method of the table before decoding any (${format})`, () => {
      assert.deepEqual(
        TABLE_METHODS.map(({ name }) => name).toSorted(),
        Object.keys(METHOD_RULES).toSorted(),
      );
      const decoded = countDecodedFields();
      // The benchmark uses each method's full size.
      for (const method of TABLE_METHODS)
        for (const [field, body] of generateFloods({ ...method, bytesMax: 65_536 }, format)) {
          // At this size, each item's share is valid custom data.
          if (format === 'json' && /custom(Patch)?, spread$/.test(field)) continue;
          assert.throws(
            () => decodeBody(method.input, format, body),
            EXCEEDED,
            `${method.name}: ${field}`,
          );
        }
      assert.equal(countDecodedFields(), decoded);
    });

  it('has a limit for every list of every request, and admits a list of that length', () => {
    const lists = TABLE_METHODS.flatMap(({ input }) => listFieldPaths(input).flat()).filter(
      isRepeated,
    );
    for (const field of new Set(lists)) {
      const count = getItemsMax(field);
      assert.ok(
        count !== undefined,
        `give ${field.parent.name}.${formatPath([field])} a maxItems rule`,
      );
      const items = repeat(
        count,
        field.message ? createSmallest(field.message) : createItem(field.scalar),
      );
      const value = field.fieldKind === 'map' ? Object.fromEntries(items.entries()) : items;
      assertNoSurplus(field.parent, { [field.jsonName]: value });
    }
  });

  it('admits the message with the most entities that validation accepts', () => {
    const codec = getCodec(ContentSchema);
    const createBody = (count: number): object => ({
      message: { text: { body: 'x', entities: repeat(count, { type: 'pre', length: 1 }) } },
    });
    const body = createBody(7280);
    checkContent(codec.fromJson(body));
    assert.ok(codec.encode(body).length <= CONTENT_BYTES_MAX);
    assert.ok(codec.encode(createBody(7281)).length > CONTENT_BYTES_MAX);
    assertNoSurplus(ClientFrameSchema, { id: 1, send: { body } });
    assertNoSurplus(server.BatchSendMessagesRequestSchema, { messages: repeat(2, { body }) });
    assert.deepEqual(parseJson(JSON.stringify(body)), body);
  });

  it('admits the densest and the deepest custom data, and full lists inside a batch', () => {
    const keys = Object.fromEntries(repeat(720, 0).map((zero, i) => [i.toString(36), zero]));
    const deep: unknown = JSON.parse(`${'{"a":'.repeat(16)}0${'}'.repeat(16)}`);
    for (const custom of [
      { '': repeat(2557, 0) },
      { '': repeat(1704, {}) },
      { '': repeat(730, { '': 0 }) },
      keys,
      deep,
    ]) {
      assert.ok(JSON.stringify(custom).length <= 5 * 1024);
      const conversations = repeat(2, { key: 'k', custom, members: repeat(1000, { user: 'u' }) });
      assertNoSurplus(server.BatchUpsertConversationsRequestSchema, { conversations });
    }
  });

  it('leaves a slightly long list to validation, and names the limit of a very long one', () => {
    for (const format of FORMATS) {
      const send = (count: number): void => {
        const body = { message: { attachments: repeat(count, { name: 'a'.repeat(100) }) } };
        const request = decodeBody(
          SendRequestSchema,
          format,
          encode(SendRequestSchema, format, { body }),
        );
        checkContent((request as { body: Content }).body);
      };
      const message = 'body.message.attachments has more than 10 items';
      for (const count of [11, 1000])
        assert.throws(() => send(count), { reason: 'BAD_FIELD', message });
      assert.throws(() => send(1100), {
        reason: 'BAD_FIELD',
        message: `${message}: the request exceeds the decode budget`,
      });
    }
  });

  it('rejects deep nesting, misplaced values, escaped keys and oversized custom data', () => {
    const values = JSON.stringify(repeat(5000, {}));
    const type = server.UpsertUserRequestSchema;
    for (const [text, cause] of [
      [`{"custom":{"a":${'['.repeat(50_000)}`, /custom is nested too deeply/],
      [`{"cu\\u0073tom":{"a":${values}}}`, /custom has too many values/],
      [`{"name":${values}}`, /name has the wrong type/],
      [values, /the input has the wrong type/],
    ] as const)
      assert.throws(() => decodeBody(type, 'json', Buffer.from(text)), cause);
    let value = delimit(3);
    for (let i = 0; i < 200; i++) value = delimit(6, delimit(1, value));
    const nested = delimit(type.field.custom.number, delimit(1, delimit(2, value)));
    assert.throws(() => decodeBody(type, 'proto', nested), /custom is nested too deeply/);
    assert.throws(() => parseJson(JSON.stringify({ a: repeat(40_000, 0) })), EXCEEDED);
  });

  it('does not apply to stored data', () => {
    const stored = delimit(1, Buffer.alloc(10_000, delimit(2)));
    assert.equal(getCodec(ContentSchema).decode(stored).message?.attachments.length, 5000);
  });
});

describe('the scanners', () => {
  const tricky = fc.string({
    unit: fc.constantFrom('"', '\\', '{', '}', '[', ']', ',', ':', 'é', '\n'),
  });
  const values = fc.array(fc.oneof(fc.jsonValue({ maxDepth: 3 }), fc.dictionary(tricky, tricky)), {
    minLength: 1,
  });
  const indents = fc.constantFrom('', ' ', '\t\r');
  const countValues = (value: unknown): number =>
    typeof value === 'object' && value !== null
      ? Object.values(value).reduce((sum: number, item) => sum + 1 + countValues(item), 0)
      : 0;

  it('count and split exactly the values that JSON.parse creates', async () => {
    await fc.assert(
      fc.property(values, indents, (items, indent) => {
        const text = JSON.stringify(items, undefined, indent);
        const budget = new CountingBudget();
        scanJson(text, undefined, budget);
        assert.equal(budget.count, countValues(items));
        assert.deepEqual(
          Array.from(splitJsonArray(text), (item): unknown => JSON.parse(item)),
          JSON.parse(text),
        );
      }),
      { seed: deriveSeed(1), numRuns: 200 },
    );
  });

  it('find a flood behind any JSON value in any field', async () => {
    const flood = JSON.stringify(repeat(3000, {}));
    const paths = fc.constantFrom(...listFieldPaths(ClientFrameSchema));
    await fc.assert(
      fc.property(paths, values, indents, (path, [value], indent) => {
        const frame = path.reduceRight<unknown>(
          (inner, field) => ({ [field.jsonName]: isRepeated(field) ? [inner] : inner }),
          value,
        );
        const text = `${JSON.stringify(frame, undefined, indent).slice(0, -1)},"ping":${flood}}`;
        assert.throws(() => parseJson(text, getCodec(ClientFrameSchema)), EXCEEDED);
      }),
      { seed: deriveSeed(2), numRuns: 200 },
    );
  });

  it('can stop at a packed list that overruns its message, because the decoder does too', () => {
    const body = Buffer.concat([Buffer.from('12e307820180076adc07', 'hex'), Buffer.alloc(988)]);
    const before = countDecodedFields();
    assert.throws(() => getCodec(UpdateConversationRequestSchema).decode(body), /malformed/);
    assert.equal(countDecodedFields() - before, 3);
  });

  it('count every protobuf field that the decoder reads, however the bytes are damaged', async () => {
    const seeds = TABLE_METHODS.flatMap((method) =>
      Array.from(generateFloods({ ...method, bytesMax: 1024 }, 'proto'), ([, body]) => ({
        ...method,
        body,
      })),
    );
    const damage = fc.array(fc.tuple(fc.nat(24), fc.nat(255)), { maxLength: 3 });
    await fc.assert(
      fc.property(fc.nat(seeds.length - 1), damage, (index, changes) => {
        const { input, body } = seeds[index] as (typeof seeds)[number];
        const bytes = Buffer.from(body);
        for (const [at, byte] of changes) bytes[at] = byte;
        const budget = new CountingBudget();
        scan(input, 'proto', bytes, budget);
        const before = countDecodedFields();
        try {
          getCodec(input as GenMessage<Message>).decode(bytes);
        } catch {
          // The fields before the error count too.
        }
        // The decoder also counts the tag of a packed list and of a truncated field.
        const decoded = countDecodedFields() - before;
        assert.ok(
          decoded <= 2 * budget.count + 1,
          `${input.typeName} ${bytes.toString('hex', 0, 32)}: ${decoded} fields decoded, ${budget.count} counted`,
        );
      }),
      { seed: deriveSeed(3), numRuns: 1000 },
    );
  });
});
