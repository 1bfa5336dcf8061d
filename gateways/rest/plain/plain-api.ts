/**
 * The plain API, which has short endpoint names at the root, such as POST /messages. Each endpoint uses the same calls
 * as the routes under /v1, so it appends the same rows and rejects the same requests.
 */
import type { HttpRequest } from '../../http/exchange.ts';
import type { IdentityPort, MediaPort } from '../../ports.ts';
import { mayRead } from '../../api/bots.ts';
import type { Surroundings } from '../../api/contract.ts';
import { mustBeOffered } from '../../api/offered.ts';
import { STATUSES } from '../../api/presence-calls.ts';
import { badField, oneOf } from '../../api/refusals.ts';
import { callerOf, type CallerContext } from '../../unary-calls.ts';
import type { Calls } from '../calls.ts';
import type { Fields } from '../request-input.ts';
import {
  groupColumns,
  listOf,
  memberColumns,
  numberOf,
  objectOf,
  rfc3339,
  textOf,
  type Json,
} from './columns.ts';
import { PlainMedia } from './plain-media.ts';
import { PlainMessages, type Answer } from './plain-messages.ts';
import { SEARCH_FIELDS, searchPlainly } from './plain-search.ts';
import { PlainTables } from './plain-tables.ts';
import { conversationOf, isGiven, need, onlyFields, PLACE_FIELDS, textField } from './fields.ts';
import { newRawId, encodeUuid } from '../../../core/ids.ts';

interface PlainContext extends CallerContext {
  /** The Idempotency-Key as a UUID, or '' if there is none. */
  readonly key: string;
}

export interface PlainRoute {
  readonly verb: string;
  readonly path: string;
  /** All the fields that a request may have in its query or body. */
  readonly fields: readonly string[];
  /** If true, a retry with the same Idempotency-Key has no further effect. */
  readonly takesKey: boolean;
  /** Who may call the endpoint: anyone, signed-in users, or services. */
  readonly admits: 'all' | 'signed-in' | 'services';
  answer(fields: Fields, context: PlainContext): Promise<Answer>;
  /** Handles a non-JSON body. Absent if the endpoint only accepts JSON. */
  readonly take?: (request: HttpRequest, context: CallerContext) => Promise<Answer>;
}

type Handler = (fields: Fields, context: PlainContext) => Promise<Answer>;

const ONE_FILE = /^\/media\/([^/{]+)$/;
const GROUP = ['group_id', 'chat_id', 'channel_id'];
const FIELDS = {
  send: [...PLACE_FIELDS, 'sender_id', 'message_type', 'content', 'media_id'],
  history: [...PLACE_FIELDS, 'message_id', 'filter', 'before', 'limit'],
  signUp: ['username', 'password', 'device_id', 'display_name', 'invite_code'],
};
const PUBLIC: ReadonlySet<string> = new Set(['/signup', '/login', '/refresh-token']);
const KEYED: ReadonlySet<string> = new Set([
  'POST /messages',
  'POST /send-message',
  'POST /create-group',
  'POST /send-notification',
]);
/** The statuses of a connected user whose presence is visible to the caller. */
const THERE: ReadonlySet<string> = new Set(['online', 'away', 'busy']);

export class PlainApi {
  readonly #calls: Calls;
  readonly #identity: IdentityPort;
  readonly #surroundings: Surroundings;
  readonly #routes = new Map<string, PlainRoute>();
  readonly #verbs = new Map<string, string[]>();

  // oxlint-disable-next-line max-params -- what the edge has anyway
  constructor(calls: Calls, identity: IdentityPort, surroundings: Surroundings, media?: MediaPort) {
    this.#calls = calls;
    this.#identity = identity;
    this.#surroundings = surroundings;
    const messages = new PlainMessages(calls, surroundings);
    const tables = new PlainTables(calls, identity);
    for (const path of ['/messages', '/send-message'])
      this.#add('POST', path, FIELDS.send, (fields, context) => messages.send(fields, context));
    for (const path of ['/messages', '/get-chat-history'])
      this.#add('GET', path, FIELDS.history, (fields, context) =>
        messages.history(fields, context),
      );
    for (const verb of ['GET', 'POST'])
      this.#add(verb, '/search-messages', SEARCH_FIELDS, (...asked) =>
        searchPlainly(calls, ...asked),
      );
    const reads: readonly (readonly [string, readonly string[], Handler])[] = [
      ['/get-messages', ['ack', 'limit'], (...asked) => messages.incoming(...asked)],
      ['/conversations', ['limit', 'page_token'], (...asked) => messages.conversations(...asked)],
      ['/users', ['user_id', 'username', 'limit'], (...asked) => tables.users(...asked)],
      ['/groups', ['group_id', 'limit', 'page_token'], (...asked) => tables.groups(...asked)],
      ['/group-members', [...GROUP, 'limit', 'page_token'], (...asked) => tables.members(...asked)],
      ['/get-status', ['user_id'], (...asked) => this.#getStatus(...asked)],
    ];
    for (const [path, fields, answer] of reads) this.#add('GET', path, fields, answer);
    const writes: readonly (readonly [string, readonly string[], Handler])[] = [
      ['/signup', FIELDS.signUp, (...asked) => this.#signUp(...asked)],
      ['/login', ['username', 'password', 'device_id'], (...asked) => this.#logIn(...asked)],
      ['/refresh-token', ['refresh_token'], (...asked) => this.#refresh(...asked)],
      ['/update-status', ['status', 'status_text'], (...asked) => this.#setStatus(...asked)],
      ['/create-group', ['group_name', 'member_ids'], (...asked) => this.#createGroup(...asked)],
      ['/add-member', [...GROUP, 'user_id', 'role'], (...asked) => this.#addMember(...asked)],
      ['/remove-member', [...GROUP, 'user_id'], (...asked) => this.#removeMember(...asked)],
      ['/send-notification', ['user_id', 'title', 'body'], (...asked) => this.#notify(...asked)],
    ];
    for (const [path, fields, answer] of writes) this.#add('POST', path, fields, answer);
    this.#addMedia(new PlainMedia(calls, media));
  }

  all(): Iterable<PlainRoute> {
    return this.#routes.values();
  }

  match(verb: string, path: string): PlainRoute | undefined {
    const [, mediaId] = ONE_FILE.exec(path) ?? [];
    if (mediaId === undefined) return this.#routes.get(`${verb} ${path}`);
    const route = this.#routes.get(`${verb} /media/{media_id}`);
    return (
      route && {
        ...route,
        answer: (fields, context) => route.answer({ ...fields, media_id: mediaId }, context),
      }
    );
  }

  /** Returns the path's HTTP methods, or an empty list if the path is not part of the plain API. */
  verbs(path: string): readonly string[] {
    return this.#verbs.get(path.replace(ONE_FILE, '/media/{media_id}')) ?? [];
  }

  #addMedia(media: PlainMedia): void {
    const create: Handler = (...asked) => media.create(...asked);
    const file: Handler = (...asked) => media.file(...asked);
    for (const path of ['/media', '/upload'])
      this.#add('POST', path, ['file_name', 'mime_type', 'size'], create, (request, context) =>
        media.upload(request, {}, context),
      );
    this.#add('PUT', '/media/{media_id}', ['media_id'], file, (request, context) => {
      const [, mediaId] = ONE_FILE.exec(request.path) ?? [];
      return media.upload(request, { media_id: mediaId }, context);
    });
    this.#add('GET', '/media/{media_id}', ['media_id'], file);
    this.#add('GET', '/download', ['media_id'], file);
    this.#add('GET', '/media', ['limit'], (...asked) => media.list(...asked));
  }

  // oxlint-disable-next-line max-params -- a line of a table
  #add(
    verb: string,
    path: string,
    known: readonly string[],
    answer: Handler,
    take?: PlainRoute['take'],
  ): void {
    this.#routes.set(`${verb} ${path}`, {
      ...(take === undefined ? {} : { take }),
      verb,
      path,
      fields: known,
      admits: path === '/send-notification' ? 'services' : PUBLIC.has(path) ? 'all' : 'signed-in',
      takesKey: KEYED.has(`${verb} ${path}`),
      answer: (fields, context) => {
        onlyFields(fields, known);
        return answer(fields, context);
      },
    });
    this.#verbs.set(path, [...this.verbs(path), verb]);
  }

  // ---- accounts

  async #signUp(fields: Fields, context: PlainContext): Promise<Answer> {
    const request = {
      ...credentials(fields),
      displayName: textField(fields, 'display_name'),
      inviteCode: textField(fields, 'invite_code'),
    };
    return this.#signedIn(201, 'Auth.SignUp', request, context);
  }

  async #logIn(fields: Fields, context: PlainContext): Promise<Answer> {
    return this.#signedIn(200, 'Auth.LogIn', credentials(fields), context);
  }

  async #refresh(fields: Fields, context: PlainContext): Promise<Answer> {
    const request = { refreshToken: need(fields, 'refresh_token') };
    return this.#signedIn(200, 'Auth.Refresh', request, context);
  }

  async #signedIn(
    status: number,
    method: 'Auth.SignUp' | 'Auth.LogIn' | 'Auth.Refresh',
    request: Fields,
    context: PlainContext,
  ): Promise<Answer> {
    const { json } = await this.#calls.call(method, request, context);
    const tokens = objectOf(json['tokens']);
    return {
      status,
      json: {
        user_id: tokens['userId'],
        device_id: tokens['deviceId'],
        access_token: tokens['accessToken'],
        refresh_token: tokens['refreshToken'],
        expires_in: Math.floor(numberOf(tokens['expiresInMs']) / 1000),
      },
    };
  }

  // ---- status

  async #setStatus(fields: Fields, context: PlainContext): Promise<Answer> {
    const caller = callerOf(context);
    mayRead(caller, 'update-status');
    const change = {
      ...(isGiven(fields, 'status')
        ? { status: oneOf(need(fields, 'status'), STATUSES, 'status') }
        : {}),
      ...(isGiven(fields, 'status_text') ? { statusText: textField(fields, 'status_text') } : {}),
    };
    if (Object.keys(change).length === 0) throw badField('status', 'is required');
    if (change.statusText !== undefined)
      mustBeOffered('Users.UpdateMe', { updateMask: ['statusText'] }, this.#surroundings);
    const status = await this.#identity.setStatus(caller, change);
    this.#surroundings.statusChanged(caller.user);
    return statusAnswer(status);
  }

  async #getStatus(fields: Fields, context: PlainContext): Promise<Answer> {
    const caller = callerOf(context);
    mayRead(caller, 'get-status');
    const userId = textField(fields, 'user_id') || caller.userId;
    const status = await this.#identity.getStatus(caller, userId);
    if (userId === caller.userId || !this.#surroundings.features.includes('presence'))
      return statusAnswer(status);
    const { json } = await this.#calls.call('Presence.Get', { userIds: [userId] }, context);
    const live = textOf(listOf(json['users'])[0]?.['status']);
    return statusAnswer(THERE.has(live) ? { ...status, status: live } : status);
  }

  async #notify(fields: Fields, context: PlainContext): Promise<Answer> {
    const request = {
      userId: need(fields, 'user_id'),
      title: textField(fields, 'title'),
      body: textField(fields, 'body'),
      requestId: context.key,
    };
    const { json } = await this.#calls.call('Notify.Send', request, context);
    return { status: 202, json: { notification_id: json['notificationId'] } };
  }

  // ---- groups

  async #createGroup(fields: Fields, context: PlainContext): Promise<Answer> {
    const members = fields['member_ids'] ?? [];
    if (!Array.isArray(members)) throw badField('member_ids', 'must be an array');
    const requestId = context.key || encodeUuid(newRawId(this.#surroundings.wallMs()));
    const request = { requestId, name: need(fields, 'group_name'), members };
    const { json, replayed } = await this.#calls.call('Conversations.Create', request, context);
    return {
      status: 201,
      json: groupColumns(json),
      ...(replayed ? { headers: { 'idempotent-replayed': 'true' } } : {}),
    };
  }

  async #addMember(fields: Fields, context: PlainContext): Promise<Answer> {
    const conversationId = conversationOf(fields);
    const userId = need(fields, 'user_id');
    const request = { conversationId, userIds: [userId], role: textField(fields, 'role') };
    const { json } = await this.#calls.call('Conversations.AddMembers', request, context);
    const [member] = listOf(json['members']);
    return { status: 200, json: memberColumns(conversationId, member ?? { userId }) };
  }

  /** Returns the membership that was just removed. */
  async #removeMember(fields: Fields, context: PlainContext): Promise<Answer> {
    const conversationId = conversationOf(fields);
    const userId = need(fields, 'user_id');
    const member = await this.#member(conversationId, userId, context);
    await this.#calls.call('Conversations.RemoveMember', { conversationId, userId }, context);
    return { status: 200, json: memberColumns(conversationId, member) };
  }

  async #member(conversationId: string, userId: string, context: PlainContext): Promise<Json> {
    let pageToken = '';
    for (let page = 0; page < MEMBER_PAGES_MAX; page++) {
      const request = { conversationId, pageSize: 200, pageToken };
      const { json } = await this.#calls.call('Conversations.ListMembers', request, context);
      const found = listOf(json['members']).find((member) => member['userId'] === userId);
      if (found !== undefined) return found;
      pageToken = textOf(json['nextPageToken']);
      if (pageToken === '') break;
    }
    return { userId };
  }
}

const MEMBER_PAGES_MAX = 50;

function credentials(fields: Fields): Fields {
  const deviceId = textField(fields, 'device_id');
  return {
    username: need(fields, 'username'),
    password: need(fields, 'password'),
    device: { deviceId },
  };
}

function statusAnswer(status: Awaited<ReturnType<IdentityPort['getStatus']>>): Answer {
  return {
    status: 200,
    json: {
      user_id: status.userId,
      status: status.status,
      status_text: status.statusText,
      last_seen: status.lastSeenTimeMs === 0 ? null : rfc3339(status.lastSeenTimeMs),
    },
  };
}
