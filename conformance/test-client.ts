/** A user's device, connected over one transport. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DescMethodUnary, MessageShape } from '@bufbuild/protobuf';
import type { Plain } from '../proto/codec.ts';
import type { Conversation } from '../proto/gen/parley/v1/types_pb.ts';
import { ConversationsService } from '../proto/gen/parley/client/v1/conversations_pb.ts';
import { MessagesService, type Commit } from '../proto/gen/parley/client/v1/messages_pb.ts';
import {
  getMethodName,
  type CallResult,
  type ClientTransport,
  type Json,
  type Rejection,
} from './transports/transport.ts';
import { decodeResponse } from './transports/encoding.ts';
import { Connection } from './connection.ts';
import type { Account } from './account-pool.ts';

const { send } = MessagesService.method;
const { create } = ConversationsService.method;

export class TestClient {
  readonly account: Account;
  readonly transport: ClientTransport;
  token: string;
  #live: Promise<Connection> | undefined;
  readonly #connections: Connection[] = [];

  constructor(account: Account, transport: ClientTransport) {
    this.account = account;
    this.transport = transport;
    this.token = account.accessToken;
  }

  get userId(): string {
    return this.account.userId;
  }

  /** Connects and catches up. A newer connection replaces an older one. */
  online(hello: Json = {}): Promise<Connection> {
    this.#live = this.#connect(hello);
    return this.#live;
  }

  /** Opens a connection and sends the given first frame, if any. */
  open(first: Json | undefined): Connection {
    const { open } = this.transport;
    assert.ok(open !== undefined, 'the case needs a live connection');
    const connection = new Connection(open, this.token, first);
    this.#connections.push(connection);
    return connection;
  }

  /** Makes a call and returns the response. Fails the test if the call is rejected. */
  async call<M extends DescMethodUnary>(
    method: M,
    request: Json = {},
  ): Promise<Plain<MessageShape<M['output']>>> {
    const answer = await this.#callWithRetry(method, request);
    if ('refusal' in answer) {
      const { reason, message } = answer.refusal;
      throw new Error(`${getMethodName(method)} failed with ${reason}: ${message}`);
    }
    return answer.done as Plain<MessageShape<M['output']>>;
  }

  /** Makes a call that is expected to be rejected and returns the error. Fails the test if the call succeeds. */
  async refusal(method: DescMethodUnary, request: Json = {}): Promise<Rejection> {
    const answer = await this.#callWithRetry(method, request);
    assert.ok('refusal' in answer, `${getMethodName(method)} was not rejected`);
    return answer.refusal;
  }

  async expectRejection(method: DescMethodUnary, request: Json = {}): Promise<string> {
    return (await this.refusal(method, request)).reason;
  }

  /** Sends a text message without using an outbox. */
  sendText(to: string, body: string): Promise<Plain<Commit>> {
    return this.sendBody(to, textBody(body));
  }

  sendBody(to: string, body: Json): Promise<Plain<Commit>> {
    return this.call(send, { to, clientMessageId: randomUUID(), body });
  }

  createGroup(members: readonly TestClient[], more: Json = {}): Promise<Plain<Conversation>> {
    const userIds = members.map(({ userId }) => userId);
    return this.call(create, {
      requestId: randomUUID(),
      name: 'a group',
      members: userIds,
      ...more,
    });
  }

  disconnect(): void {
    for (const connection of this.#connections) connection.abort();
  }

  async #connect(hello: Json): Promise<Connection> {
    const connection = this.open({ hello: { token: this.token, ...hello } });
    const answer = await connection.waitFor(({ id }) => id === 1, 'the reply to hello');
    assert.ok(answer.ready !== undefined, `hello was rejected: ${answer.error?.reason}`);
    await connection.waitFor(({ caughtUp }) => caughtUp !== undefined, 'caughtUp');
    return connection;
  }

  async #callWithRetry(method: DescMethodUnary, request: Json): Promise<CallResult> {
    for (;;) {
      const answer = await this.#callOnce(method, request);
      if (!('refusal' in answer) || answer.refusal.reason !== 'RATE_LIMITED') return answer;
      // We are not testing the server's rate limits here, so wait and retry.
      await sleep(answer.refusal.retryAfterMs);
    }
  }

  async #callOnce(method: DescMethodUnary, request: Json): Promise<CallResult> {
    const { call } = this.transport;
    if (call !== undefined) return call({ method, request, token: this.token });
    this.#live ??= this.online();
    const connection = await this.#live;
    const reply = await connection.request(
      method === send ? { send: request } : { call: { method: getMethodName(method), request } },
    );
    const { error, commit, result } = reply;
    if (error !== undefined) return { refusal: error };
    if (commit !== undefined) return { done: commit };
    assert.ok(result !== undefined, `expected a result but received ${JSON.stringify(reply)}`);
    return { done: decodeResponse(method.output, result) };
  }
}

export function textBody(body: string): Json {
  return { message: { text: { body } } };
}
