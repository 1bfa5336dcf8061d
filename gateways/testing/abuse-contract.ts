/** Abusive input that every WebSocket transport must withstand: oversized, malformed, premature or random frames. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { connect as connectTcp } from 'node:net';
import { it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { Format } from '../live/wire.ts';
import type { TransportFixture } from './transport-fixture.ts';

export function abuseSuite(fixture: TransportFixture): void {
  it('closes with 4509 on a frame larger than 256 KiB', async () => {
    await fixture.open();
    const client = fixture.createClient();
    await client.hello(fixture.running.identity.person('ann').token);
    const size = 257 * 1024;
    client.sendRaw(fixture.format === 'json' ? 'x'.repeat(size) : Buffer.alloc(size));
    assert.deepEqual(await client.ended, { code: 4509, reason: 'FRAME_TOO_LARGE' });
  });
  it('counts invalid tokens against the address, and still accepts valid ones', async () => {
    await fixture.open({ requestRate: 2 });
    const reasons: string[] = [];
    for (let i = 0; i < 3; i++) {
      const client = await fixture.createClient().waitForOpen();
      client.sendFrame({ id: 1, hello: { token: `made-up-${i}` } });
      reasons.push((await client.ended).reason);
    }
    assert.deepEqual(reasons, ['TOKEN_INVALID', 'TOKEN_INVALID', 'RATE_LIMITED']);
    const client = fixture.createClient();
    await client.hello(fixture.running.identity.person('ann').token);
    assert.notEqual((await client.request({ ping: {} })).pong, undefined);
  });
  it('disconnects on a message that is too large for any transport', async () => {
    await fixture.open();
    const client = fixture.createClient();
    await client.hello(fixture.running.identity.person('ann').token);
    client.sendRaw(Buffer.alloc(2 * 1024 * 1024));
    assert.ok([1006, 1009].includes((await client.ended).code));
  });
  it('closes only the offending socket on invalid framing', async () => {
    await fixture.open();
    const { token } = fixture.running.identity.person('ann');
    const client = fixture.createClient();
    await client.hello(token);
    const ended = await sendMalformedFrame(fixture.port, fixture.format);
    assert.ok(ended === 'closed' || ended === 1002 || ended === 1007, String(ended));
    assert.notEqual((await client.request({ ping: {} })).pong, undefined);
  });
  it('holds frames sent with the hello intact until its token is verified', async () => {
    await fixture.open();
    const { identity } = fixture.running;
    const ann = identity.person('ann');
    const bob = identity.person('bob');
    const verify = identity.verify.bind(identity);
    identity.verify = async (token) => {
      await new Promise((resolve) => setTimeout(resolve, 20));
      return verify(token);
    };
    const data = Uint8Array.from({ length: 64 }, (_, i) => 200 + (i % 50));
    const [client, reader] = [await fixture.createClient().waitForOpen(), fixture.createClient()];
    await reader.hello(bob.token);
    const message = { custom: { schema: 'org.example/1', data } };
    client.sendFrame({ id: 1, hello: { token: ann.token } });
    client.sendFrame({
      id: 2,
      send: { to: `direct:${bob.userId}`, clientMessageId: randomUUID(), body: { message } },
    });
    const { commit } = await client.waitFor((frame) => frame.id === 2);
    const pushed = await reader.waitForRow(commit?.conversationId ?? '', 1);
    const custom = pushed.rows?.items[0]?.rows[0]?.body?.message?.custom;
    assert.deepEqual([...(custom?.data ?? [])], [...data]);
  });
  it('survives ten thousand random frames without affecting other connections', async () => {
    await fixture.open({ frameRate: 1e6, frameBurst: 1e6 });
    const { identity } = fixture.running;
    const calm = fixture.createClient();
    await calm.hello(identity.person('bob').token);
    let seed = deriveSeed(42);
    const random = (): number =>
      (seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32;
    for (let round = 0; round < 20; round++) {
      const client = await fixture.createClient().waitForOpen();
      client.sendFrame({ id: 1, hello: { token: identity.person(`u${round}`).token } });
      for (let i = 0; i < 500 && client.socket.readyState === 1; i++)
        client.sendRaw(fixture.format === 'json' ? randomJson(random) : randomBytes(random));
      client.close();
    }
    assert.notEqual((await calm.request({ ping: {} })).pong, undefined);
    // The other clients' disconnects arrive on separate sockets, so we have to wait for them.
    await waitFor(() => fixture.running.gateway.connectionCount <= 1);
    assert.equal(fixture.running.gateway.connectionCount, 1);
  });
}

export function buildHandshake(port: number, format: Format): string {
  return (
    `GET /v1/ws HTTP/1.1\r\nHost: 127.0.0.1:${port}\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n` +
    `Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Protocol: parley.v1.${format}\r\n\r\n`
  );
}

/** Opens a raw socket and sends a frame with reserved bits set. */
function sendMalformedFrame(port: number, format: Format): Promise<number | 'closed'> {
  return new Promise((resolve) => {
    const socket = connectTcp(port, '127.0.0.1');
    socket.on('error', () => resolve('closed'));
    socket.on('close', () => resolve('closed'));
    socket.write(buildHandshake(port, format));
    let isOpen = false;
    socket.on('data', (data: Buffer) => {
      if (!isOpen) {
        isOpen = true;
        socket.write(Buffer.from([0xf1, 0x80, 0, 0, 0, 0]));
        return;
      }
      const at = data.indexOf(0x88);
      if (at >= 0) resolve(data.readUInt16BE(at + 2));
      socket.destroy();
    });
  });
}

const PIECES = [
  '{',
  '}',
  '"id":',
  '1',
  '"send":',
  '[',
  ']',
  '"hello":',
  'null',
  '"to":"x"',
  ',',
  '\\u0000',
  '"call":{"method":"Messages.List"}',
  '1e99',
  '-1',
  '"body":{"message":{}}',
];

function randomJson(random: () => number): string {
  if (random() < 0.5) {
    const kinds = ['send', 'call', 'receipt', 'typing', 'focus', 'auth', 'ping', 'nothing'];
    const kind = kinds[Math.floor(random() * kinds.length)] ?? '';
    const value =
      random() < 0.5 ? '{}' : `{"conversationId":${Math.floor(random() * 9)},"to":"cnv_"}`;
    return `{"id":${Math.floor(random() * 5)},"${kind}":${value}}`;
  }
  return Array.from(
    { length: 1 + Math.floor(random() * 12) },
    () => PIECES[Math.floor(random() * PIECES.length)],
  ).join('');
}

function randomBytes(random: () => number): Buffer {
  const body = Buffer.from(
    Array.from({ length: Math.floor(random() * 40) }, () => Math.floor(random() * 256)),
  );
  return random() < 0.5 ? Buffer.concat([Buffer.from([body.length]), body]) : body;
}
