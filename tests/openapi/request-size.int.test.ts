import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { NARROW_SHARDS_MAX, SHARDS_MAX } from '../../core/shard-count.ts';
import { SYNC_TOKEN_CHARS_MAX } from '../../api/sync/sync-token.ts';
import { REQUEST_HEAD_BYTES_MAX } from '../../gateways/http/http1-server.ts';
import { HttpFixture } from '../../gateways/testing/http-fixture.ts';
import { encodePositions } from '../../services/backend/events/topic-positions.ts';

interface Schema {
  readonly type: string;
  readonly enum?: readonly string[];
  readonly pattern?: string;
  readonly maxLength?: number;
  readonly maxItems?: number;
  readonly items?: Schema;
}

interface Operation {
  readonly operationId: string;
  readonly parameters: readonly { name: string; in: string; schema: Schema }[];
  readonly responses: object;
}

/** Space for an access token and the headers of a browser and a proxy. */
const HEADER_BYTES = 4096;
/** Four bytes of UTF-8, percent-encoded. */
const CODE_POINT_BYTES = 12;
/** The largest log index for each format. A shard that writes 400 entries per second reaches 2^38 after 21 years. */
const LONGEST_POSITIONS = [
  { shards: NARROW_SHARDS_MAX, indexMax: Number.MAX_SAFE_INTEGER },
  { shards: SHARDS_MAX, indexMax: 2 ** 38 },
].map(({ shards, indexMax }) =>
  encodePositions(
    Array.from({ length: shards }, (_, shard) => ({
      shard,
      epoch: 1_800_000_000,
      // Unrelated numbers compress worst.
      position: Math.floor(Math.abs(Math.sin(shard + 1)) * indexMax),
    })),
    { shards, initialShards: 1 },
  ),
);
/** Upper bounds for the strings whose schemas have none, such as tokens that the server issues. */
const OPAQUE_BYTES: Readonly<Record<string, number>> = {
  ...Object.fromEntries(
    ['since', 'ack', 'pageToken', 'page_token'].map((name) => [name, SYNC_TOKEN_CHARS_MAX]),
  ),
  ...Object.fromEntries(
    ['code', 'emoji', 'ifMatch', 'region', 'topic', 'username'].map((name) => [name, 400]),
  ),
  after: Math.max(...LONGEST_POSITIONS.map(({ length }) => length)),
};

function getValueBytesMax(name: string, schema: Schema): number {
  if (schema.type !== 'string') return String(Number.MIN_SAFE_INTEGER).length;
  if (schema.enum !== undefined) return Math.max(...schema.enum.map(({ length }) => length));
  if (schema.maxLength !== undefined) return schema.maxLength * CODE_POINT_BYTES;
  if (schema.pattern === undefined) return OPAQUE_BYTES[name] ?? Infinity;
  // A pattern describes either an ASCII name of limited length or an ID.
  const length = /,(\d+)\}\$$/.exec(schema.pattern)?.[1];
  if (length !== undefined) return Number(length) * (schema.pattern.includes('/') ? 3 : 1);
  return schema.pattern.includes('{12}') ? 'direct%3Ausr_'.length + 26 : Infinity;
}

describe('the limit for the URL and headers', () => {
  const fixture = new HttpFixture();
  before(() => fixture.open());
  after(() => fixture.end());

  it('is documented for every operation, and admits its largest valid request', async () => {
    const { json } = await fixture.request('GET /v1/openapi.json');
    const paths = json['paths'] as Record<string, Record<string, Operation>>;
    assert.ok('/v1/keys' in paths);
    const oversized: string[] = [];
    for (const [path, verbs] of Object.entries(paths))
      for (const { operationId, parameters, responses } of Object.values(verbs)) {
        assert.ok('431' in responses, operationId);
        let bytes = path.length + HEADER_BYTES;
        for (const { name, schema } of parameters.filter((one) => one.in !== 'header')) {
          const count = schema.items === undefined ? 1 : (schema.maxItems ?? Infinity);
          bytes += count * (`&${name}=`.length + getValueBytesMax(name, schema.items ?? schema));
        }
        if (bytes > REQUEST_HEAD_BYTES_MAX) oversized.push(`${operationId}: ${bytes} bytes`);
      }
    assert.deepEqual(oversized, []);
  });
});
