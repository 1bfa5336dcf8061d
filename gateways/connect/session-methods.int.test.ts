import assert from 'node:assert/strict';
import { connect as connectHttp2 } from 'node:http2';
import type { MessageInitShape } from '@bufbuild/protobuf';
import { createClient, type Client } from '@connectrpc/connect';
import { createConnectTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { after, before, describe, it } from 'mocha';
import {
  SessionService,
  type ClientFrameSchema,
  type ServerFrame,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import { CLIENT_PROTOCOLS, captureRejection } from '../testing/client-protocols.ts';
import { ListeningFixture } from '../testing/listening-fixture.ts';
import type { TestUser } from '../testing/fake-identity.ts';

type Frame = MessageInitShape<typeof ClientFrameSchema>;

const createSendFrame = (id: number, { userId }: TestUser, body: string): Frame => ({
  id: BigInt(id),
  send: { to: `direct:${userId}`, body: { message: { text: { body } } } },
});

/** Reads frames from a stream until one matches `isWanted`. */
async function readUntil(
  frames: AsyncIterator<ServerFrame>,
  isWanted: (frame: ServerFrame) => boolean,
): Promise<ServerFrame> {
  for (;;) {
    const next = await frames.next();
    if (next.done === true) throw new Error('the stream ended');
    if (isWanted(next.value)) return next.value;
  }
}

for (const protocol of CLIENT_PROTOCOLS)
  describe(`the live protocol over ${protocol.name}`, () => {
    const fixture = new ListeningFixture();
    let session: Http2SessionManager;
    let ann: TestUser;
    let bob: TestUser;
    const createSessionClient = (user: TestUser): Client<typeof SessionService> =>
      createClient(SessionService, protocol.createTransport(fixture.url, user.token, session));
    before(async () => {
      [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
      session = new Http2SessionManager(fixture.url);
    });
    after(async () => {
      session.abort();
      await fixture.end();
    });

    it('delivers frames on a stream and accepts them through Submit', async () => {
      const gone = new AbortController();
      const stream = createSessionClient(bob).stream({ hello: {} }, { signal: gone.signal });
      const frames = stream[Symbol.asyncIterator]();
      const { ready } = await readUntil(frames, (frame) => frame.ready !== undefined);
      assert.equal(ready?.userId, bob.userId);
      const sender = createSessionClient(ann);
      const opened = await sender.open({ id: 1n, hello: {} });
      const connectionId = opened.ready?.connectionId ?? '';
      const submitted = await sender.submit({
        connectionId,
        frames: [createSendFrame(5, bob, 'one'), createSendFrame(6, bob, 'two')],
      });
      assert.deepEqual(
        submitted.frames.map(({ id, commit }) => [id, commit?.sequence]),
        [
          [5n, 1n],
          [6n, 2n],
        ],
      );
      const { rows } = await readUntil(frames, (frame) => frame.rows !== undefined);
      assert.equal(rows?.items[0]?.rows[0]?.body?.message?.text?.body, 'one');
      const polled = await sender.poll({ connectionId, waitMs: 1000n });
      assert.equal(polled.last, BigInt(polled.frames.length));
      gone.abort();
    });

    it('rejects a stream the same way as a call', async () => {
      const stranger = { ...ann, token: 'none' };
      const stream = createSessionClient(stranger).stream({ hello: {} })[Symbol.asyncIterator]();
      assert.equal((await captureRejection(stream.next())).reason, 'TOKEN_INVALID');
      const poll = createSessionClient(ann).poll({ connectionId: 'con_1' });
      assert.equal((await captureRejection(poll)).reason, 'CONNECTION_UNKNOWN');
    });
  });

describe('a bidirectional stream', () => {
  const fixture = new ListeningFixture();
  let session: Http2SessionManager;
  let ann: TestUser;
  let bob: TestUser;
  before(async () => {
    [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
    session = new Http2SessionManager(fixture.url);
  });
  after(async () => {
    session.abort();
    await fixture.end();
  });

  for (const protocol of CLIENT_PROTOCOLS.filter(({ name }) => !name.includes('1.1')))
    it(`carries the same exchange as a WebSocket over ${protocol.name}`, async () => {
      const up = new RequestStream();
      const transport = protocol.createTransport(fixture.url, ann.token, session);
      const stream = createClient(SessionService, transport).connect(up.frames());
      const frames = stream[Symbol.asyncIterator]();
      up.send({ id: 1n, hello: {} });
      const first = await readUntil(frames, () => true);
      assert.equal(first.ready?.userId, ann.userId);
      up.send(createSendFrame(2, bob, 'hi'));
      const { commit } = await readUntil(frames, ({ id }) => id === 2n);
      assert.match(commit?.conversationId ?? '', /^cnv_/);
      // The server ends the stream while the client's side is still open.
      up.send({ bye: {} });
      while ((await frames.next()).done !== true);
      up.end();
    });

  it('closes like a WebSocket after an invalid frame', async () => {
    const client = connectHttp2(fixture.url);
    const stream = client.request({
      ':method': 'POST',
      ':path': '/parley.client.v1.SessionService/Connect',
      'content-type': 'application/connect+json',
    });
    stream.write(Buffer.from('\0\0\0\0\x02{]', 'latin1'));
    let text = '';
    for await (const chunk of stream.setEncoding('utf8')) text += String(chunk);
    assert.match(text, /"reason":"MALFORMED"/);
    client.close();
  });

  it('reports that it requires HTTP/2', async () => {
    const transport = createConnectTransport({ baseUrl: fixture.url, httpVersion: '1.1' });
    const up = new RequestStream();
    up.send({ id: 1n, hello: {} });
    up.end();
    const stream = createClient(SessionService, transport).connect(up.frames());
    await assert.rejects(stream[Symbol.asyncIterator]().next(), /HTTP 505/);
    const path = 'POST /parley.client.v1.SessionService/Connect';
    const { status, json } = await fixture.request(path, { body: {} });
    assert.deepEqual([status, json['reason']], [505, 'PROTOCOL_UNSUPPORTED']);
  });
});

/** A client's request stream, which yields frames as they are sent. */
class RequestStream {
  readonly #waiting: Frame[] = [];
  #isOver = false;
  #wake: () => void = () => undefined;

  send(frame: Frame): void {
    this.#waiting.push(frame);
    this.#wake();
  }

  end(): void {
    this.#isOver = true;
    this.#wake();
  }

  async *frames(): AsyncIterable<Frame> {
    for (;;) {
      const frame = this.#waiting.shift();
      if (frame !== undefined) yield frame;
      else if (this.#isOver) return;
      else
        await new Promise<void>((wake) => {
          this.#wake = wake;
        });
    }
  }
}
