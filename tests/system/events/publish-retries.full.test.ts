// @no-rerun
// @gate
/**
 * Tests that a service that follows docs/build/grpc-services.md publishes each message exactly once, no matter how
 * often its stream is interrupted.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import {
  credentials,
  makeClientConstructor,
  Metadata,
  type Client,
  type ClientDuplexStream,
  type ServiceDefinition,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { after, before, describe, it } from 'mocha';
import { getReasonRule, type Reason } from '../../../core/errors.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { createUsers } from '../conformance/accounts.ts';
import { useDedicatedServer } from '../conformance/shared-server.ts';
import { execParley } from '../../harness/cli.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const MESSAGES = 10_000;
const CUTS = 50;
const ANSWERS_PER_STREAM = 150;
/** On this interruption, the server is killed with kill -9. All the other interruptions just cancel the stream. */
const KILL_AT_CUT = 25;

interface PublishRequest {
  readonly as: string;
  readonly send: { readonly to: string; readonly clientMessageId: string; readonly body: object };
}

interface Commit {
  readonly conversationId: string;
  readonly sequence: number;
  readonly replayed?: boolean;
}

interface PublishResponse {
  readonly commit?: Commit;
  readonly error?: { readonly info: { readonly reason: Reason } };
}

interface Page {
  readonly rows?: readonly { readonly sequence: number; readonly clientMessageId: string }[];
  readonly cursor: object;
}

interface BrokerClient extends Client {
  Publish(metadata: Metadata): ClientDuplexStream<PublishRequest, PublishResponse>;
  Read(request: object, metadata: Metadata, done: (error: Error | null, page: Page) => void): void;
}

describe('retries of broker.v1.Publish', () => {
  const settings: Record<string, string> = {};
  before(async () => {
    settings['PARLEY_GRPC_PORT'] = String(await findFreePort());
  });
  const server = useDedicatedServer(settings);
  const metadata = new Metadata({ waitForReady: true });
  let client: BrokerClient;

  before(async () => {
    const create = ['token', 'create', '--name', 'shop', '--scope', 'broker,act_as'];
    const { stdout } = await execParley(['--data-dir', server().dataDir, ...create], {
      env: CLEAN_ENV,
    });
    metadata.set('authorization', `Bearer ${stdout.trim()}`);
    client = connect(`127.0.0.1:${settings['PARLEY_GRPC_PORT']}`);
  });
  after(() => client.close());

  /** Pipelines all uncommitted requests, and returns when all of them have received a response or the stream is interrupted. */
  async function publish(
    requests: readonly PublishRequest[],
    commits: Map<string, Commit>,
    cut?: (stream: ClientDuplexStream<PublishRequest, PublishResponse>) => Promise<unknown> | void,
  ): Promise<void> {
    const open = requests.filter(({ send }) => !commits.has(send.clientMessageId));
    const stream = client.Publish(metadata);
    stream.on('error', () => undefined);
    for (const request of open) stream.write(request);
    stream.end();
    let answered = 0;
    for await (const answer of stream.iterator({ destroyOnReturn: false })) {
      const { commit, error } = answer as PublishResponse;
      const { clientMessageId } = open[answered++]?.send ?? assert.fail('one answer too many');
      if (commit !== undefined) commits.set(clientMessageId, commit);
      else assert.match(getReasonRule(error?.info.reason ?? 'INVARIANT').retry, /^(wait|backoff)$/);
      if (cut !== undefined && answered === ANSWERS_PER_STREAM) {
        await cut(stream);
        return;
      }
    }
    assert.equal(cut, undefined, 'the stream ended before it was cut');
  }

  /** The clientMessageId of each row, in order. */
  async function readIds(conversationId: string): Promise<string[]> {
    const read = promisify(client.Read.bind(client));
    const ids: string[] = [];
    for (let cursor: object = { sequence: 0 }; ;) {
      const page = await read({ conversationId, cursor, limit: 200 }, metadata);
      if (page.rows === undefined) return ids;
      ids.push(...page.rows.map(({ clientMessageId }) => clientMessageId));
      cursor = page.cursor;
    }
  }

  it('a thread reply that is published twice is counted once', async () => {
    const [shop, customer] = await createUsers(server().url, 2);
    assert.ok(shop !== undefined && customer !== undefined);
    const to = `direct:${customer.userId}`;
    const requests = [0, 1].map((threadRoot) => ({
      as: shop.userId,
      send: {
        to,
        clientMessageId: randomUUID(),
        body: { message: { text: { body: 'x' }, threadRoot } },
      },
    }));
    for (let i = 0; i < 2; i++) await publish(requests, new Map());
    const headers = { authorization: `Bearer ${shop.accessToken}` };
    const response = await fetch(`${server().url}/v1/conversations/${to}/threads/1`, { headers });
    assert.equal(((await response.json()) as { replies?: unknown[] }).replies?.length, 1);
  });

  it('10,000 pipelined publishes over a stream that is cut 50 times, once by kill -9, produce exactly 10,000 messages', async () => {
    const [shop, customer] = await createUsers(server().url, 2);
    assert.ok(shop !== undefined && customer !== undefined);
    const requests = Array.from({ length: MESSAGES }, (_, i) => ({
      as: shop.userId,
      send: {
        to: `direct:${customer.userId}`,
        clientMessageId: randomUUID(),
        body: { message: { text: { body: `order ${i}` } } },
      },
    }));
    const commits = new Map<string, Commit>();
    for (let cut = 1; cut <= CUTS; cut++) {
      const isKill = cut === KILL_AT_CUT;
      await publish(requests, commits, (stream) => (isKill ? server().kill() : stream.cancel()));
      if (isKill) await server().start();
    }
    while (commits.size < MESSAGES) await publish(requests, commits);

    const answers = [...commits.values()];
    const ids = await readIds(answers[0]?.conversationId ?? '');
    assert.equal(ids.length, MESSAGES);
    for (const [id, { sequence }] of commits) assert.equal(ids[sequence - 1], id);
    const replays = answers.filter(({ replayed }) => replayed === true).length;
    assert.ok(replays > CUTS * 64, `only ${replays} retries reached a stored message`);
  });
});

function connect(address: string): BrokerClient {
  const options = { includeDirs: [join(ROOT, 'proto')], longs: Number };
  const name = 'parley.broker.v1.BrokerService';
  const service = loadSync('parley/broker/v1/broker.proto', options)[name] as ServiceDefinition;
  const Broker = makeClientConstructor(service, name);
  return new Broker(address, credentials.createInsecure()) as unknown as BrokerClient;
}
