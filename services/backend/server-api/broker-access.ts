/** Applies the references and the boundary of the server-side API to broker.v1. */
import { parseAddress, type Address } from '../../../api/methods/address.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import type {
  BackendAccess,
  ReadTarget,
  ResolvedSend,
  SendNames,
} from '../../../api/runtime/backend-access.ts';
import {
  BUILT_IN,
  getApplication,
  newApplicationUser,
  type ApplicationId,
} from '../../../core/rules/application.ts';
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { encodeId, parseId } from '../../../core/ids.ts';
import { deriveKeyedGroup } from '../../../core/rules/system-user.ts';
import type { Application, ApplicationDirectory } from '../../accounts/applications/contract.ts';
import type { BackendFiles } from './backend-files.ts';
import type { ConversationAccess } from './conversation-access.ts';
import { checkKey, decodeReference, PARLEY_PREFIX } from './request-rules.ts';
import { formatUsers } from './request-targets.ts';
import { SenderCache, type SenderCacheOptions } from './sender-cache.ts';

interface BrokerAccessOptions extends SenderCacheOptions {
  readonly applications: ApplicationDirectory;
  readonly access: Pick<ConversationAccess, 'find'>;
  readonly files: Pick<BackendFiles, 'isForeign'>;
}

interface Participant {
  readonly userId: string;
  readonly isStaff: boolean;
}

/** The application's state when it reached a conversation, and the conversation's key. */
type Reached = Pick<Application, 'id' | 'isConfined'> & { readonly key: string };

const REACHED_MAX = 50_000;

export class BrokerAccess implements BackendAccess {
  readonly #options: BrokerAccessOptions;
  readonly #senders: SenderCache;
  readonly #reached = new BoundedMap<string, Reached>(REACHED_MAX);
  /** Stays true after a deletion, because the application's conversations are removed later. */
  #hasNamed: boolean;

  constructor(options: BrokerAccessOptions) {
    this.#options = options;
    this.#senders = new SenderCache(options);
    this.#hasNamed = options.applications.list().some(({ id }) => id !== BUILT_IN);
    options.applications.subscribe((id) => {
      this.#hasNamed ||= id !== BUILT_IN;
    });
  }

  allowsSend(id: ApplicationId, sender: Uint8Array, { peer, conversationId }: Address): boolean {
    const application = this.#options.applications.get(id);
    if (application === undefined || !isOwnUser(application, sender)) return false;
    if (peer !== undefined) return isOwnUser(application, peer);
    // The broker confines a named application's users. A workspace account can be a member anywhere, as staff.
    return id !== BUILT_IN || !this.#hasNamed || this.#reached.get(conversationId)?.id === id;
  }

  async resolveSend(id: ApplicationId, names: SendNames): Promise<ResolvedSend> {
    const { as, to, sender, conversation, recipient } = names;
    if ((as === '') === (sender === ''))
      throw badField('sender', 'or as is required, but not both');
    if ([to, conversation, recipient].filter(Boolean).length !== 1)
      throw badField('conversation', 'or recipient or send.to is required, but only one of them');
    const application = await this.#requireApplication(id);
    const { userId, isStaff } = await (sender === ''
      ? this.#confineUser(application, parseId('usr', as, 'as'))
      : this.#resolveUser(application, sender, 'sender'));
    const toDirect = (peer: Participant): ResolvedSend => {
      if (isStaff && peer.isStaff)
        throw badField('recipient', 'or the sender must be a user of your application');
      return { as: userId, to: `direct:${peer.userId}`, isStaff };
    };
    if (recipient !== '')
      return toDirect(await this.#resolveUser(application, recipient, 'recipient'));
    const address = to === '' ? undefined : parseAddress(to, parseId('usr', userId, 'as'), 'to');
    if (address?.peer !== undefined)
      return toDirect(await this.#confineUser(application, address.peer));
    const { conversationId } = this.parseTarget(id, { conversationId: to, conversation }, 'to');
    await this.requireConversation(id, conversationId);
    return { as: userId, to: conversationId, isStaff };
  }

  async allowsFiles(
    id: ApplicationId,
    senderUserId: string,
    mediaIds: readonly string[],
  ): Promise<boolean> {
    if (id !== BUILT_IN || !this.#hasNamed) return true;
    const application = await this.#requireApplication(id);
    try {
      for (const mediaId of new Set(mediaIds))
        if (await this.#options.files.isForeign(senderUserId, mediaId, { application }))
          return false;
      return true;
    } catch (thrown) {
      // A missing file must get the same veto as a foreign one.
      if (toParleyError(thrown).reason === 'MEDIA_UNKNOWN') return false;
      throw thrown;
    }
  }

  async hasConversation(id: ApplicationId, conversation: Uint8Array): Promise<boolean> {
    const application = await this.#requireApplication(id);
    return (await this.#options.access.find(conversation, application)) !== undefined;
  }

  parseTarget(
    application: ApplicationId,
    { conversationId, conversation }: Readonly<Record<'conversationId' | 'conversation', string>>,
    idField: string,
  ): ReadTarget {
    if (conversation === '') {
      const raw = parseId('cnv', conversationId, idField);
      const withIds = application !== BUILT_IN;
      return { raw, conversationId, conversationKey: '', application, withIds };
    }
    if (conversationId !== '')
      throw badField('conversation', 'replaces conversationId: set only one of them');
    checkKey(conversation, 'conversation');
    const byId = decodeReference('cnv', conversation);
    const raw = byId ?? deriveKeyedGroup(conversation, application);
    const conversationKey = byId === undefined ? conversation : '';
    return {
      raw,
      conversationId: encodeId('cnv', raw),
      conversationKey,
      application,
      withIds: true,
    };
  }

  async requireConversation(id: ApplicationId, conversationId: string): Promise<string> {
    const application = await this.#requireApplication(id);
    const { isConfined } = application;
    const reached = this.#reached.get(conversationId);
    if (reached?.id === id && reached.isConfined === isConfined) return reached.key;
    const details = await this.#options.access.find(
      parseId('cnv', conversationId, 'conversationId'),
      application,
    );
    // The text is the broker's.
    if (details === undefined)
      throw new ParleyError('CONVERSATION_UNKNOWN', 'conversation not found');
    this.#reached.set(conversationId, { id, isConfined, key: details.key });
    return details.key;
  }

  async formatUsers(
    id: ApplicationId,
    userIds: readonly string[],
  ): Promise<Record<string, string>> {
    const application = await this.#requireApplication(id);
    return formatUsers(this.#options.users, userIds, { application });
  }

  async #requireApplication(id: ApplicationId): Promise<Application> {
    const { applications } = this.#options;
    const application = applications.get(id) ?? (await applications.find(id));
    if (application !== undefined) return application;
    throw new ParleyError(
      'TOKEN_INVALID',
      "this token's application was deleted: use another token",
    );
  }

  async #resolveUser(
    application: Application,
    reference: string,
    field: string,
  ): Promise<Participant> {
    checkKey(reference, field);
    const { userId, isAppUser } = await this.#senders.resolve(application, reference);
    return { userId, isStaff: application.isConfined && !isAppUser };
  }

  /** Replaces an outsider with a random ID, because the log's error for an unknown user depends on the conversation. */
  async #confineUser(application: Application, user: Uint8Array): Promise<Participant> {
    const userId = encodeId('usr', user);
    if (isOwnUser(application, user)) return { userId, isStaff: false };
    try {
      return await this.#resolveUser(application, PARLEY_PREFIX + userId, 'as');
    } catch (thrown) {
      if (toParleyError(thrown).reason !== 'USER_UNKNOWN') throw thrown;
      return { userId: encodeId('usr', newApplicationUser(application.id, 0)), isStaff: false };
    }
  }
}

/** Whether the ID alone proves that the user is within the application's reach. */
function isOwnUser({ id, isConfined }: Application, user: Uint8Array): boolean {
  return getApplication(user) === id && (id !== BUILT_IN || !isConfined);
}
