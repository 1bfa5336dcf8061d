/**
 * A device that encrypts messages the same way as the SDK but makes individual requests to the server, so that
 * measurements do not include the overhead of a full client.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type Body,
  ClientError,
  type ConversationResource,
  type E2eePort,
  type EndToEnd,
  type Message,
  platformHost,
  REASONS,
  type WireError,
} from '@parley/sdk';
import { endToEnd } from '@parley/sdk/e2ee';
import { type Account, call } from './accounts.ts';

/** Enough key packages to join one or two groups. */
const PACKAGES = 3;
const PAGE = 200;
const TRIES_MAX = 20;

type Client = Parameters<E2eePort['connect']>[0];
type StoredEntry = { readonly key: readonly (string | number)[]; readonly value: unknown };

export class E2eeDevice {
  readonly account: Account;
  readonly e2ee: EndToEnd = endToEnd({ packagesMax: PACKAGES });
  readonly #url: string;
  readonly #port: ReturnType<E2eePort['connect']>;
  readonly #conversations = new Map<string, ConversationResource>();
  readonly #stored = new Map<string, StoredEntry>();

  constructor(url: string, account: Account) {
    this.account = account;
    this.#url = url;
    this.#port = this.e2ee.connect(this.#createClient());
  }

  /** Waits until the device has keys or is waiting for approval. */
  async start(): Promise<void> {
    this.#port.online();
    while (!['ready', 'locked'].includes(this.e2ee.state.get().phase)) await sleep(5);
  }

  stop(): Promise<void> {
    return this.#port.stop();
  }

  async request<T>(method: string, request: unknown): Promise<T> {
    const [service, name] = method.split('.');
    const path = `/parley.client.v1.${service}Service/${name}`;
    const token = this.account.accessToken;
    const { status, body } = await call(this.#url, 'POST', path, { token, body: request });
    if (status !== 200) throw toClientError(body);
    return body as T;
  }

  /** Fetches the current state of a conversation from the server. */
  async refresh(id: string): Promise<void> {
    this.#conversations.set(id, await this.request('Conversations.Get', { conversationId: id }));
  }

  async send(id: string, text: string): Promise<void> {
    const clientMessageId = crypto.randomUUID();
    for (let tries = 1; ; tries++) {
      const isAgain = tries > 1;
      const body = await this.encrypt(id, { text, key: clientMessageId, isAgain });
      try {
        await this.request('Messages.Send', { to: id, clientMessageId, body });
        return;
      } catch (error) {
        const isStale = error instanceof ClientError && error.reason === 'STALE_MLS_EPOCH';
        if (!isStale || tries === TRIES_MAX) throw error;
      }
    }
  }

  async encrypt(
    id: string,
    message: { readonly text: string; readonly key: string; readonly isAgain?: boolean },
  ): Promise<Body> {
    const { text, key, isAgain = false } = message;
    const content = { message: { text: { body: text } } };
    const rejection = isAgain ? { refusal: 'STALE_MLS_EPOCH' as const } : {};
    return this.#port.seal(id, content, { key, ...rejection });
  }

  /** Fetches a page of messages as stored on the server. */
  async fetchPage(id: string, after: number): Promise<readonly Message[]> {
    const request = { conversationId: id, after, limit: PAGE };
    return (await this.request<{ messages?: Message[] }>('Messages.List', request)).messages ?? [];
  }

  /** Counts the messages that can and cannot be decrypted. Other rows are ignored. */
  async decrypt(
    id: string,
    messages: readonly Message[],
  ): Promise<{ readonly opened: number; readonly closed: number }> {
    const rows = messages.flatMap(({ content, ...row }) =>
      content?.sealed === undefined ? [] : [{ ...row, sealed: content.sealed }],
    );
    const bodies = await this.#port.open(id, rows);
    const messageBodies = bodies.filter((_, i) => rows[i]?.sealed.kind !== 'commit');
    const opened = messageBodies.filter((body) => body?.message !== undefined).length;
    return { opened, closed: messageBodies.length - opened };
  }

  #createClient(): Client {
    const { userId, deviceId } = this.account;
    return {
      url: this.#url,
      host: platformHost(),
      me: () => userId,
      deviceId: () => deviceId,
      isReady: () => true,
      isOffered: () => true,
      isOptional: () => false,
      call: (method, request) => this.request(method, request),
      conversation: (id) => this.#conversations.get(id),
      refresh: async (id) => {
        await this.refresh(id);
        return this.#conversations.get(id);
      },
      peerOf: () => undefined,
      row: async (id, sequence) =>
        (await this.fetchPage(id, sequence - 1)).find((row) => row.sequence === sequence),
      keysCame: () => undefined,
      encryptionChanged: () => undefined,
      read: async (prefix) =>
        [...this.#stored.values()].filter(({ key }) => prefix.every((part, i) => key[i] === part)),
      write: async (puts) => {
        for (const { key, value } of puts)
          if (value === undefined) this.#stored.delete(key.join('/'));
          else this.#stored.set(key.join('/'), { key, value });
      },
    };
  }
}

function toClientError({
  reason,
  message,
  retryAfterMs = 0,
  metadata = {},
}: WireError): ClientError {
  const known = Object.hasOwn(REASONS, reason ?? '')
    ? (reason as keyof typeof REASONS)
    : 'INVARIANT';
  return new ClientError(known, message ?? '', { retryAfterMs, metadata });
}
