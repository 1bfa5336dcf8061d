/** Implements the live protocol over WebSocket, using either subprotocol. Calls are sent as ordinary frames. */
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { WebSocket, type RawData } from 'ws';
import {
  ClientFrameSchema,
  ServerFrameSchema,
} from '../../proto/gen/parley/client/v1/session_pb.ts';
import type { ClientTransport, DownFrame, Json, Line, OpenOptions } from './transport.ts';
import { toClientFrame, toPlainFrame, parseJsonFrame } from './encoding.ts';

type Format = 'json' | 'proto';

export function createWebSocket(url: string, format: Format): ClientTransport {
  return {
    name: format === 'json' ? 'WebSocket, JSON' : 'WebSocket, protobuf',
    hasFreeStart: true,
    isJson: format === 'json',
    open: (opening) => open(url, format, opening),
  };
}

function open(url: string, format: Format, { first, listener }: OpenOptions): Line {
  const socket = new WebSocket(url, [`parley.v1.${format}`]);
  const waiting = first === undefined ? [] : [first];
  const send = (frame: Json): void => {
    if (socket.readyState === WebSocket.CONNECTING) waiting.push(frame);
    else if (socket.readyState === WebSocket.OPEN) socket.send(encodeFrame(frame, format));
  };
  socket.on('open', () => waiting.splice(0).forEach(send));
  socket.on('message', (data: RawData) => {
    for (const frame of decodeFrames(data as Buffer, format)) listener.onFrame(frame);
  });
  let lastError = '';
  socket.on('error', ({ message }) => {
    lastError = message;
  });
  socket.on('close', (code, reason) =>
    listener.onClose({ code, reason: lastError || reason.toString() }),
  );
  return { send, drop: () => socket.terminate() };
}

function encodeFrame(frame: Json, format: Format): string | Uint8Array {
  if (format === 'json') return JSON.stringify(frame);
  return new BinaryWriter().bytes(toBinary(ClientFrameSchema, toClientFrame(frame))).finish();
}

function decodeFrames(data: Buffer, format: Format): DownFrame[] {
  if (format === 'json') {
    const value: unknown = JSON.parse(data.toString());
    return (Array.isArray(value) ? value : [value]).map(parseJsonFrame);
  }
  const frames: DownFrame[] = [];
  const reader = new BinaryReader(data);
  while (reader.pos < reader.len)
    frames.push(toPlainFrame(fromBinary(ServerFrameSchema, reader.bytes())));
  return frames;
}
