/** A Publish stream for load tests. Like the WebSocket client, it frames messages itself and writes once per iteration. */
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { createGrpcReader, encodePublish, type ProtoReader, type OutgoingSend } from './frames.ts';
import type { SendCallback } from './load-client.ts';
import type { PublishTarget } from './load.ts';

export class PublishClient {
  readonly #session: ClientHttp2Session;
  readonly #stream: ClientHttp2Stream;
  /** Responses arrive in request order. */
  readonly #pending: SendCallback[] = [];
  readonly #unsent: Buffer[] = [];
  #closeReason = 'STREAM_CLOSED';

  constructor({ address, token }: PublishTarget) {
    this.#session = connect(`http://${address}`);
    this.#stream = this.#session.request({
      ':method': 'POST',
      ':path': '/parley.broker.v1.BrokerService/Publish',
      'content-type': 'application/grpc',
      authorization: `Bearer ${token}`,
    });
    const onError = (error: Error): void => {
      this.#closeReason = error.message;
    };
    this.#session.on('error', onError);
    this.#stream.on('error', onError);
    this.#stream.on(
      'data',
      createGrpcReader((response) => this.#readResponse(response)),
    );
    this.#stream.on('end', () => this.close());
    this.#stream.on('close', () => {
      for (const done of this.#pending.splice(0)) done('closed', this.#closeReason);
    });
  }

  publish(userId: string, send: OutgoingSend, done: SendCallback): void {
    if (this.#stream.destroyed) return done('closed', this.#closeReason);
    if (this.#unsent.length === 0)
      setImmediate(() => this.#stream.write(Buffer.concat(this.#unsent.splice(0))));
    this.#pending.push(done);
    this.#unsent.push(encodePublish(userId, send));
  }

  close(): void {
    this.#session.destroy();
  }

  #readResponse(response: ProtoReader): void {
    const done = this.#pending.shift();
    if (response.next() && response.field === 1) done?.('commit', '');
    else done?.('error', readReason(response.nested()));
  }
}

function readReason(error: ProtoReader): string {
  while (error.next())
    if (error.field === 3)
      for (const info = error.nested(); info.next();) if (info.field === 1) return info.text();
  return '';
}
