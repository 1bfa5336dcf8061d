// @gate
// @no-rerun
/** Tests broker.v1 for internal services, and the state after a node dies. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  credentials,
  loadPackageDefinition,
  Metadata,
  type Client,
  type ClientDuplexStream,
  type ClientReadableStream,
  type GrpcObject,
  type ServiceClientConstructor,
  type ServiceError,
} from '@grpc/grpc-js';
import { loadSync } from '@grpc/proto-loader';
import { before, describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import { encodeId, groupConversationRaw, newId, newRawId } from '../../../core/ids.ts';
import { findFreePort } from '../../../core/testing/free-port.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { createUsers, type Account } from './accounts.ts';
import { closeAfterEach, goOnline, createApiClient, textContent } from './transports.ts';
import { useDedicatedServer } from './shared-server.ts';
import { execParley } from '../../harness/cli.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const PUBLISHED = 600;
const WINDOW = 32;

interface Row {
  readonly sequence: number;
  readonly clientMessageId: string;
}

interface PublishResponse {
  readonly commit?: { readonly conversationId: string; readonly sequence: number } | null;
  readonly error?: { readonly code: string; readonly info: { readonly reason: string } } | null;
}

interface Page {
  readonly rows?: { readonly epoch: number; readonly head: number; readonly rows: readonly Row[] };
  readonly gap?: object;
  readonly caughtUp?: boolean;
}

interface BrokerClient extends Client {
  Publish(caller: Metadata): ClientDuplexStream<object, PublishResponse>;
  Subscribe(request: object, caller: Metadata): ClientReadableStream<Page>;
  Read(
    request: object,
    caller: Metadata,
    done: (error: ServiceError | null, page: { readonly rows: readonly Row[] }) => void,
  ): void;
}

describe('conformance of broker.v1, including a node crash', () => {
  const settings: Record<string, string> = {};
  before(async () => {
    settings['PARLEY_GRPC_PORT'] = String(await findFreePort());
  });
  const server = useDedicatedServer(settings);
  closeAfterEach();
  const address = (): string => `127.0.0.1:${settings['PARLEY_GRPC_PORT'] ?? ''}`;
  const token = async (name: string, ...scopes: string[]): Promise<string> => {
    const made = ['token', 'create', '--name', name, '--scope', ...scopes];
    const { stdout } = await execParley(['--data-dir', server().dataDir, ...made]);
    return stdout.trim();
  };
  const broker = (): BrokerClient => createBrokerClient(address());
  let pair: [Account, Account];
  let caller: Metadata;
  before(async () => {
    const [anna, ben] = await createUsers(server().url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    pair = [anna, ben];
    caller = bearerMetadata(await token('shop', 'broker', 'act_as'));
  });

  it('the README’s fifteen-line example publishes and subscribes', async () => {
    const [anna, ben] = await createUsers(server().url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    const made = await token('readme', 'broker,act_as');
    const args = [
      'docs/examples/service.mjs',
      made,
      anna.userId,
      `direct:${ben.userId}`,
      address(),
    ];
    const child = spawn(process.execPath, args, { cwd: ROOT, stdio: ['ignore', 'pipe', 'pipe'] });
    let output = '';
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (bytes: Buffer) => {
        output += bytes.toString();
        if (output.includes('on its way')) child.kill();
      });
    await once(child, 'close');
    assert.match(output, /published [\s\S]*sequence: 1[\s\S]*subscribed [\s\S]*on its way/);
    const reader = await createApiClient(server().url, ben, 'rest');
    const { messages } = await reader.callOk('Messages.List', {
      conversationId: `direct:${anna.userId}`,
    });
    assert.deepEqual(
      messages.map(({ senderUserId }) => senderUserId),
      [anna.userId],
    );
  });

  it('returns one response per request in request order, including errors', async () => {
    const [anna, ben] = pair;
    const to = `direct:${ben.userId}`;
    const unknownUser = newId('usr', Date.now());
    const requests: [object, string][] = [
      [buildSend(anna, to, 'one'), 'ok'],
      [buildSend(anna, to, ''), 'BAD_TEXT'],
      [buildSend(anna, 'nowhere', 'x'), 'BAD_ID'],
      [{ send: { to, body: textContent('x') } }, 'BAD_FIELD'],
      [{ as: anna.userId }, 'BAD_FIELD'],
      [buildSend({ userId: unknownUser }, to, 'x'), 'USER_UNKNOWN'],
      [buildSend(anna, `direct:${unknownUser}`, 'x'), 'USER_UNKNOWN'],
      [buildSend(ben, `direct:${anna.userId}`, 'two'), 'ok'],
    ];
    const stream = broker().Publish(caller);
    const answers: PublishResponse[] = [];
    stream.on('data', (answer: PublishResponse) => answers.push(answer));
    for (const [request] of requests) stream.write(request);
    stream.end();
    await once(stream, 'end');
    assert.deepEqual(
      answers.map(({ error }) => error?.info.reason ?? 'ok'),
      requests.map(([, wanted]) => wanted),
    );
  });

  it("delivers a service's messages to users live, and users' messages to the service", async () => {
    const [anna, ben] = pair;
    const client = broker();
    const reader = await goOnline(server().url, ben);
    const { conversationId, sequence } = await reader.sendText(`direct:${anna.userId}`, 'hello?');
    const epoch = (await reader.callOk('Conversations.Get', { conversationId })).epoch;
    const following = subscribe(client, caller, [{ conversationId, cursor: { epoch, sequence } }]);
    await following.caughtUp;
    const stream = client.Publish(caller).resume();
    stream.write(buildSend(anna, conversationId, 'from the service'));
    await reader.socket.waitForRow(conversationId, sequence + 1);
    const answer = await reader.sendText(conversationId, 'thanks');
    await following.reached(answer.sequence);
    assert.deepEqual(following.sequences, [sequence + 1, sequence + 2]);
    stream.end();
    await once(stream, 'end');
    following.stream.cancel();
  });

  it('rejects a missing token, an invalid token or a missing scope with the matching reason', async () => {
    const reading = await token('reader', 'broker');
    const chatting = await token('bot', 'chat');
    const [anna, ben] = pair;
    const published = async (metadata: Metadata): Promise<string> => {
      const stream = broker().Publish(metadata);
      stream.on('data', () => undefined);
      stream.write(buildSend(anna, `direct:${ben.userId}`, 'x'));
      const [error] = (await once(stream, 'error')) as [ServiceError];
      return String(error.metadata.get('parley-reason')[0]);
    };
    const read = (metadata: Metadata): Promise<string> =>
      new Promise((done) => {
        const raw = groupConversationRaw(newRawId(1), newRawId(2));
        const request = { conversationId: encodeId('cnv', raw) };
        broker().Read(request, metadata, (error) =>
          done(String(error?.metadata.get('parley-reason')[0])),
        );
      });
    assert.equal(await published(new Metadata()), 'TOKEN_INVALID');
    assert.equal(await published(bearerMetadata('pst_nonsense')), 'TOKEN_INVALID');
    assert.equal(await published(bearerMetadata(anna.accessToken)), 'TOKEN_INVALID');
    assert.equal(await published(bearerMetadata(reading)), 'SCOPE_REQUIRED');
    assert.equal(await read(bearerMetadata(chatting)), 'SCOPE_REQUIRED');
    assert.equal(await read(bearerMetadata(reading)), 'CONVERSATION_UNKNOWN');
    const rest = await call(server().url, 'GET', '/v1/users/me', { token: reading });
    assert.equal(rest.status, 401, 'a service has no user');
  });

  it('a service cannot publish for a disabled user, even on an open stream', async () => {
    const [anna, ben] = await createUsers(server().url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    const stream = broker().Publish(caller);
    const publish = async (): Promise<string> => {
      stream.write(buildSend(anna, `direct:${ben.userId}`, 'x'));
      const [answer] = (await once(stream, 'data')) as [PublishResponse];
      return answer.error?.info.reason ?? 'committed';
    };
    const operate = (command: string): Promise<unknown> =>
      execParley(['--data-dir', server().dataDir, 'user', command, anna.userId]);
    assert.equal(await publish(), 'committed');
    await operate('disable');
    await waitFor(async () => (await publish()) === 'ACCOUNT_SUSPENDED');
    await operate('enable');
    assert.equal(await publish(), 'committed');
    stream.end();
    await once(stream, 'end');
  });

  it('commits in order and delivers every row from the cursor while the node crashes (case 62, R234)', async () => {
    const [anna, ben] = pair;
    const outboxId = randomUUID();
    const names = Array.from({ length: PUBLISHED }, () => randomUUID());
    const first = await publishAll(broker(), caller, [
      buildSend(anna, `direct:${ben.userId}`, 'begin'),
    ]);
    const [begin] = first;
    assert.ok(begin !== undefined);
    const { conversationId } = begin;
    const cursor = {
      epoch: await fetchEpoch(server().url, ben, conversationId),
      sequence: begin.sequence,
    };
    const requests = names.map((clientMessageId, i) => ({
      as: anna.userId,
      send: {
        to: conversationId,
        outboxId,
        clientSeq: i + 1,
        after: i,
        clientMessageId,
        body: textContent(`order ${i + 1}`),
      },
    }));
    const early = subscribe(broker(), caller, [{ conversationId, cursor }]);
    // Wait for the reader to catch up first. If it started late, it would not see row 100 until all rows were
    // committed.
    await early.caughtUp;
    const committed: number[] = [];
    const publishing = publishWindowed(broker(), caller, requests, committed);
    await early.reached(begin.sequence + 100);
    await server().kill();
    await publishing;
    const died = committed.length;
    assert.ok(died > 0 && died < PUBLISHED, `${died} were committed before it died`);
    await server().start();

    // The outcome of unanswered requests is unknown, so resend everything starting from the first unanswered request.
    const late = subscribe(broker(), caller, [
      { conversationId, cursor: { epoch: cursor.epoch, sequence: early.last } },
    ]);
    await publishWindowed(broker(), caller, requests.slice(died), committed);
    assert.deepEqual(
      committed,
      names.map((_, i) => begin.sequence + 1 + i),
    );
    const end = begin.sequence + PUBLISHED;
    await late.reached(end);
    const rows = [...early.rows, ...late.rows];
    assert.deepEqual(
      rows.map(({ sequence }) => sequence),
      committed,
    );
    assert.deepEqual(
      rows.map(({ clientMessageId }) => clientMessageId),
      names,
    );
    const whole = subscribe(broker(), caller, [{ conversationId, cursor }]);
    await whole.reached(end);
    assert.deepEqual(
      whole.rows.map(({ clientMessageId }) => clientMessageId),
      names,
    );
    for (const { stream } of [late, whole]) stream.cancel();
  });

  it('keeps a committed row and remembers its number after all processes are killed (cases 5, 6, 12, R016, R210)', async () => {
    const [anna, ben] = await createUsers(server().url, 2);
    assert.ok(anna !== undefined && ben !== undefined);
    const sent = {
      to: `direct:${ben.userId}`,
      outboxId: randomUUID(),
      clientSeq: 1,
      after: 0,
      clientMessageId: randomUUID(),
      body: textContent('durable'),
    };
    const live = await goOnline(server().url, anna);
    const first = await live.send(sent);
    const rest = await createApiClient(server().url, ben, 'rest');
    const second = await rest.sendText(`direct:${anna.userId}`, 'also over REST');
    await server().killAll();
    await server().start();
    const again = await createApiClient(server().url, anna, 'rest');
    const { messages } = await again.callOk('Messages.List', {
      conversationId: first.conversationId,
    });
    assert.deepEqual(
      messages.map(({ sequence, messageId, timeMs }) => [sequence, messageId, timeMs]),
      [first, second].map(({ sequence, messageId, timeMs }) => [sequence, messageId, timeMs]),
    );
    const replay = await (await goOnline(server().url, anna)).send(sent);
    assert.deepEqual([replay.sequence, replay.replayed], [first.sequence, true]);
  });
});

/** Sends all requests in order, limiting how many are in flight. Returns when all responses have arrived or the stream fails. */
async function publishWindowed(
  client: BrokerClient,
  caller: Metadata,
  requests: readonly object[],
  committed: number[],
): Promise<void> {
  const stream = client.Publish(caller);
  let next = 0;
  let answered = 0;
  const more = (): void => {
    while (next < requests.length && next - answered < WINDOW) stream.write(requests[next++] ?? {});
    if (answered === requests.length) stream.end();
  };
  await new Promise<void>((done) => {
    stream.on('data', ({ commit, error }: PublishResponse) => {
      assert.equal(error ?? undefined, undefined);
      committed.push(Number(commit?.sequence));
      answered++;
      more();
    });
    stream.on('error', () => done());
    stream.on('end', done);
    more();
  });
}

async function publishAll(
  client: BrokerClient,
  caller: Metadata,
  requests: readonly object[],
): Promise<{ readonly conversationId: string; readonly sequence: number }[]> {
  const stream = client.Publish(caller);
  const commits: { conversationId: string; sequence: number }[] = [];
  stream.on('data', ({ commit }: PublishResponse) => {
    if (commit) commits.push(commit);
  });
  for (const request of requests) stream.write(request);
  stream.end();
  await once(stream, 'end');
  return commits;
}

interface Subscription {
  readonly stream: ClientReadableStream<Page>;
  readonly rows: Row[];
  readonly sequences: readonly number[];
  readonly last: number;
  readonly caughtUp: Promise<unknown>;
  reached(sequence: number): Promise<void>;
}

function subscribe(client: BrokerClient, caller: Metadata, conversations: object[]): Subscription {
  const stream = client.Subscribe({ conversations }, caller);
  const rows: Row[] = [];
  const waits: { readonly sequence: number; readonly done: () => void }[] = [];
  const last = (): number => rows.at(-1)?.sequence ?? 0;
  let isCaughtUp: () => void = () => undefined;
  const caughtUp = new Promise<void>((done) => {
    isCaughtUp = done;
  });
  stream.on('error', () => undefined);
  stream.on('data', (page: Page) => {
    assert.equal(page.gap ?? undefined, undefined);
    rows.push(...(page.rows?.rows ?? []));
    if (page.caughtUp === true) isCaughtUp();
    for (const wait of waits) if (wait.sequence <= last()) wait.done();
  });
  return {
    stream,
    rows,
    caughtUp,
    get sequences() {
      return rows.map(({ sequence }) => sequence);
    },
    get last() {
      return last();
    },
    reached: (sequence) =>
      new Promise((done) => {
        if (last() >= sequence) done();
        else waits.push({ sequence, done });
      }),
  };
}

function createBrokerClient(to: string): BrokerClient {
  const definition = loadSync('parley/broker/v1/broker.proto', {
    includeDirs: [join(ROOT, 'proto')],
    longs: Number,
    enums: String,
  });
  let at: unknown = loadPackageDefinition(definition);
  for (const part of ['parley', 'broker', 'v1', 'BrokerService']) at = (at as GrpcObject)[part];
  return new (at as ServiceClientConstructor)(
    to,
    credentials.createInsecure(),
  ) as unknown as BrokerClient;
}

function bearerMetadata(token: string): Metadata {
  const metadata = new Metadata();
  metadata.set('authorization', `Bearer ${token}`);
  return metadata;
}

function buildSend({ userId }: { readonly userId: string }, to: string, body: string): object {
  return { as: userId, send: { to, clientMessageId: randomUUID(), body: textContent(body) } };
}

async function fetchEpoch(url: string, account: Account, conversationId: string): Promise<number> {
  const reader = await createApiClient(url, account, 'rest');
  return (await reader.callOk('Conversations.Get', { conversationId })).epoch;
}
