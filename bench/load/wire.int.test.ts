import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { fromJson, toBinary } from '@bufbuild/protobuf';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import * as fc from 'fast-check';
import { after, before, describe, it } from 'mocha';
import { ClientFrameSchema } from '../../proto/gen/parley/client/v1/session_pb.ts';
import { encodeSendHead } from './frames.ts';
import { findStamp, readSentMs, readSerial, writeStamp } from './message-stamp.ts';
import { NatsClient } from './nats-client.ts';
import { writeParts } from './socket-buffers.ts';

describe('the load generator', () => {
  const server = createServer({ noDelay: true });
  const getPort = (): number => (server.address() as AddressInfo).port;
  const accept = async (): Promise<Socket> => (await once(server, 'connection'))[0] as Socket;
  before(() => once(server.listen(0, '127.0.0.1'), 'listening'));
  after(() => void server.close());

  it('encodes a send as the protobuf library does', async () => {
    const lengths = fc.oneof(
      fc.integer({ min: 1, max: 140 }),
      fc.integer({ min: 16_330, max: 16_390 }),
    );
    await fc.assert(
      fc.property(fc.nat(), fc.nat(300), lengths, (id, previous, length) => {
        const fields = {
          outboxId: 'o',
          clientSeq: previous + 1,
          after: previous,
          clientMessageId: 'm',
        };
        const text = Buffer.alloc(length, 'x');
        const send = {
          ...fields,
          to: 'c',
          body: { message: { text: { body: text.toString() } } },
        };
        const frame = toBinary(ClientFrameSchema, fromJson(ClientFrameSchema, { id, send }));
        const encoded = Buffer.concat([encodeSendHead({ ...fields, id, to: 'c', text }), text]);
        assert.ok(encoded.equals(new BinaryWriter().bytes(frame).finish()));
      }),
    );
  });

  it('reads the stamp that it wrote', async () => {
    await fc.assert(
      fc.property(fc.nat(), fc.nat(), fc.nat(9), (serial, eighths, offset) => {
        const sentMs = 1_800_000_000_000 + eighths / 8;
        const row = Buffer.alloc(60, '~7');
        writeStamp(row.subarray(offset), serial, sentMs);
        const at = findStamp(row, 0, row.length);
        assert.deepEqual([readSerial(row, at), readSentMs(row, at)], [serial, sentMs]);
      }),
    );
  });

  it('does not overwrite bytes that a full socket has yet to send', async () => {
    const socket = connect(getPort(), '127.0.0.1');
    const [peer] = await Promise.all([accept(), once(socket, 'connect')]);
    const parts: Buffer[] = [];
    while (socket.writableLength < 2_000_000) {
      parts.push(Buffer.alloc(100_000, parts.length));
      writeParts(socket, parts.slice(-1));
    }
    socket.end();
    assert.ok((await buffer(peer)).equals(Buffer.concat(parts)));
  });

  it('reads NATS deliveries however they are split', async () => {
    const messages = fc.array(
      fc.tuple(
        fc.string({ unit: 'binary-ascii' }),
        fc.constantFrom('', '$JS.ACK.1 '),
        fc.boolean(),
      ),
    );
    await fc.assert(
      fc.property(messages, fc.integer({ min: 1, max: 90 }), async (sent, step) => {
        const received: string[] = [];
        const client = new NatsClient({
          onRow: (_subject, _sequence, { bytes, start, end }) =>
            received.push(bytes.toString('latin1', start, end)),
          closed: () => undefined,
        });
        const ponged = client.connect(getPort(), []);
        const peer = (await accept()).resume();
        const frames = sent.map(([body, reply, hasHeaders]) =>
          hasHeaders
            ? `HMSG a.1 1 ${reply}12 ${12 + body.length}\r\nNATS/1.0\r\n\r\n${body}\r\n`
            : `MSG a.1 1 ${reply}${body.length}\r\n${body}\r\n`,
        );
        const stream = `INFO {}\r\n${frames.join('')}PONG\r\n`;
        for (let at = 0; at < stream.length; at += step) {
          peer.write(stream.slice(at, at + step));
          await setImmediate();
        }
        await ponged;
        client.close();
        assert.deepEqual(
          received,
          sent.map(([body]) => body),
        );
      }),
      { numRuns: 20 },
    );
  });
});
