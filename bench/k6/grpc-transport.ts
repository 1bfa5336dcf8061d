/** A bidirectional gRPC stream on the HTTP port. */
import { Client, Stream, type GrpcError } from 'k6/net/grpc';
import { abortOnRejection } from './metrics.ts';
import { HELLO_ID, type Connector, type ServerFrame } from './transport.ts';
import { URL_BASE } from './environment.ts';

const client = new Client();
client.load(['../../proto'], 'parley/client/v1/session.proto');

let isConnected = false;

export const connectGrpc: Connector = (token, onFrame) => {
  // Each virtual user has one client, and each of its connections is a stream on that client.
  if (!isConnected) {
    client.connect(URL_BASE.replace(/^https?:\/\//, ''), {
      plaintext: URL_BASE.startsWith('http:'),
    });
    isConnected = true;
  }
  let isOver = false;
  const stream = new Stream(client, 'parley.client.v1.SessionService/Connect');
  stream.on('data', (frame) => {
    // k6 represents missing message fields as null.
    const there = Object.entries(frame).filter(([, value]) => value !== null);
    onFrame(Object.fromEntries(there) as ServerFrame);
  });
  stream.on('error', (error) => {
    if (!isOver) abortOnRejection((error as GrpcError).message);
  });
  stream.write({ id: HELLO_ID, hello: { token, push: 'full' } });
  return {
    send: (frame) => stream.write(frame),
    close: () => {
      isOver = true;
      stream.write({ bye: {} });
      stream.end();
    },
  };
};
