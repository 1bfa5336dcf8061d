/** Encryption in a follower. The follower never loads keys: the leader performs every operation that needs them. */
import type { EncryptionState, EndToEnd } from '../e2ee/e2ee-interface.ts';
import type { EncryptedConversations, EncryptionInfo } from '../encrypted/encryption-interface.ts';
import { KEY_METHODS } from '../encrypted/method-names.ts';
import type { ConversationId } from '../protocol/contract.ts';
import { type Cell, isShallowEqual } from '../store.ts';
import type { EngineInternals } from '../engine.ts';
import type { FollowerEncryption, FollowerKeys } from './follower-methods.ts';
import type { LeaderApi } from './leader-api.ts';
import type { LeaderLink } from './leader-link.ts';
import type { Overrides } from './overrides.ts';
import type { LeaderState } from './tab-messages.ts';

export class RemoteEncryption {
  readonly #internals: EngineInternals;
  readonly #link: LeaderLink;
  readonly #infos = new Map<ConversationId, EncryptionInfo | undefined>();
  /** The conversations whose info was requested after they last changed. */
  readonly #fresh = new Set<ConversationId>();

  constructor(internals: EngineInternals, link: LeaderLink) {
    this.#internals = internals;
    this.#link = link;
  }

  install(overrides: Overrides): void {
    const { engine, options } = this.#internals;
    const { sealed } = engine;
    const link = this.#link;
    if (sealed === undefined) return;
    const forwarded = KEY_METHODS.map((method) => [
      method,
      (...args: unknown[]) => link.request('callKeys', method, args),
    ]);
    overrides.replace(options.e2ee as EndToEnd, {
      ...(Object.fromEntries(forwarded) as Pick<EndToEnd, (typeof KEY_METHODS)[number]>),
      link: async (scanned) => {
        const code = await link.request('beginLink', scanned);
        const linked = link.request('waitForLink');
        // Avoid an unhandled rejection if the caller does not await the promise.
        linked.catch(() => undefined);
        return { code, linked };
      },
    } satisfies FollowerKeys);
    const getLocalInfo = sealed.info.bind(sealed);
    overrides.replace<EncryptedConversations>(sealed, {
      info: (id) => this.#getInfo(id, getLocalInfo(id)),
      // If the leader is unavailable, assume encryption to be safe.
      isEncrypted: (id) => this.#call<boolean>('isEncrypted', id).catch(() => true),
      checkRead: (id, range) => this.#call<number>('checkRead', id, range).catch(() => range.after),
      withReaders: (id, listed) => this.#call('withReaders', id, listed),
      watchReaders: (id, fn) =>
        engine.on('changed', ({ conversationId }) => conversationId === id && fn()),
      prepareSearch: () => link.send('callConversations', 'prepareSearch', []),
      signals: {
        encrypt: (...args) => link.request('callSignals', 'encrypt', args) as Promise<string>,
        decrypt: (...args) => link.request('callSignals', 'decrypt', args),
      },
    } satisfies FollowerEncryption);
  }

  applyState({ encryption, isEncryptionInUse }: LeaderState): void {
    const { engine, options } = this.#internals;
    const state = (options.e2ee as EndToEnd | undefined)?.state as
      | Cell<EncryptionState>
      | undefined;
    if (encryption !== undefined && !isShallowEqual(state?.get(), encryption))
      state?.set(encryption);
    if (isEncryptionInUse) (engine.sealed?.inUse as Cell<boolean> | undefined)?.set(true);
  }

  onChange(id: ConversationId): void {
    this.#fresh.delete(id);
  }

  /** The leader also knows about encryption that the server hides, and why a conversation is not encrypted. */
  #getInfo(id: ConversationId, local: EncryptionInfo | undefined): EncryptionInfo | undefined {
    if (local?.encrypted === true) return local;
    if (!this.#fresh.has(id)) {
      this.#fresh.add(id);
      this.#call<EncryptionInfo | undefined>('info', id).then(
        (info) => {
          if (JSON.stringify(info) === JSON.stringify(this.#infos.get(id))) return;
          this.#infos.set(id, info);
          this.#internals.views.changed(id);
        },
        () => this.#fresh.delete(id),
      );
    }
    return this.#infos.get(id);
  }

  #call<T>(method: Parameters<LeaderApi['callConversations']>[0], ...args: unknown[]): Promise<T> {
    return this.#link.request('callConversations', method, args) as Promise<T>;
  }
}
