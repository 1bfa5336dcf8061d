/**
 * The plain API, which has short endpoint names at the root, such as POST /messages. Each endpoint uses the same calls
 * as the routes under /v1, so it appends the same rows and rejects the same requests.
 */
import { STATUSES } from '../../../core/rules/field-limits.ts';
import type { HttpRequest } from '../../http/exchange.ts';
import type { IdentityPort, MediaPort } from '../../../api/routines/ports.ts';
import { authorizeRead } from '../../../api/roles/bots.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import { assertFeatureEnabled } from '../../../api/methods/features.ts';
import { badField, oneOf } from '../../../api/validation/field-errors.ts';
import { requireCaller } from '../../../api/runtime/unary-calls.ts';
import type { JsonCalls } from '../calls.ts';
import type { Fields } from '../request-input.ts';
import { SIGNED_IN, type Policy } from '../../../api/admission/admission.ts';
import { METHOD_RULES } from '../../../api/methods/method-table.ts';
import { invariant } from '../../../core/invariant.ts';
import {
  toGroupColumns,
  asList,
  toMemberColumns,
  asNumber,
  asObject,
  toRfc3339,
  asString,
  type Json,
} from './columns.ts';
import { checkVisibleFields } from '../../../api/messages/send-hook-calls.ts';
import { PlainMedia } from './plain-media.ts';
import { PlainMessages, type PlainResponse } from './plain-messages.ts';
import { REQUIRED_FIELDS } from './plain-rules.ts';
import { SEARCH_FIELDS, handlePlainSearch } from './plain-search.ts';
import { PlainTables } from './plain-tables.ts';
import {
  requireConversation,
  hasField,
  requireField,
  assertKnownFields,
  TARGET_FIELDS,
  readTextField,
} from './fields.ts';
import { newRawId, encodeUuid } from '../../../core/ids.ts';
import { requireVisibleUser } from '../../../api/policy/visible-users.ts';
import type { CallerContext } from '../../../api/methods/caller.ts';

interface PlainContext extends CallerContext {
  /** The Idempotency-Key as a UUID, or '' if there is none. */
  readonly key: string;
}

export interface PlainRoute {
  readonly verb: string;
  readonly path: string;
  /** All the fields that a request may have in its query or body. */
  readonly fields: readonly string[];
  readonly required: readonly string[];
  /** If true, a retry with the same Idempotency-Key has no further effect. */
  readonly takesKey: boolean;
  /** The allowed callers: anyone, signed-in users, or services. */
  readonly admits: 'all' | 'signed-in' | 'services';
  readonly policy: Policy;
  handle(fields: Fields, context: PlainContext): Promise<PlainResponse>;
  /** Handles a non-JSON body. Absent if the endpoint only accepts JSON. */
  readonly handleUpload?: (request: HttpRequest, context: CallerContext) => Promise<PlainResponse>;
}

type Handler = (fields: Fields, context: PlainContext) => Promise<PlainResponse>;

const ONE_FILE = /^\/media\/([^/{]+)$/;
const GROUP = ['group_id', 'chat_id', 'channel_id'];
const FIELDS = {
  send: [...TARGET_FIELDS, 'sender_id', 'message_type', 'content', 'media_id'],
  history: [...TARGET_FIELDS, 'message_id', 'filter', 'before', 'limit', 'page_token'],
  signUp: ['username', 'password', 'device_id', 'display_name', 'invite_code'],
};
/** An endpoint with a body is admitted like the method that it calls, before the body is read. */
const WRITE_POLICIES: Readonly<Record<string, Policy>> = {
  '/signup': METHOD_RULES['Auth.SignUp'],
  '/login': METHOD_RULES['Auth.LogIn'],
  '/refresh-token': METHOD_RULES['Auth.Refresh'],
  '/messages': METHOD_RULES['Messages.Send'],
  '/send-message': METHOD_RULES['Messages.Send'],
  '/search-messages': METHOD_RULES['Messages.Search'],
  '/create-group': METHOD_RULES['Conversations.Create'],
  '/add-member': METHOD_RULES['Conversations.AddMembers'],
  '/remove-member': METHOD_RULES['Conversations.RemoveMember'],
  '/send-notification': METHOD_RULES['Notify.Send'],
  '/media': METHOD_RULES['Media.Create'],
  '/upload': METHOD_RULES['Media.Create'],
  '/media/{media_id}': METHOD_RULES['Media.OpenParts'],
  '/update-status': {
    ...SIGNED_IN,
    authorize: (context) => authorizeRead(requireCaller(context), 'update-status'),
  },
};
const KEYED: ReadonlySet<string> = new Set([
  'POST /messages',
  'POST /send-message',
  'POST /create-group',
  'POST /send-notification',
]);
/** The presence statuses that indicate that a user is connected and visible to the caller. */
const THERE: ReadonlySet<string> = new Set(['online', 'away', 'busy']);

export class PlainApi {
  readonly #calls: JsonCalls;
  readonly #identity: IdentityPort;
  readonly #context: GatewayContext;
  readonly #routes = new Map<string, PlainRoute>();
  readonly #verbs = new Map<string, string[]>();

  // oxlint-disable-next-line max-params -- the caller already has these as separate values
  constructor(
    calls: JsonCalls,
    identity: IdentityPort,
    gatewayContext: GatewayContext,
    media?: MediaPort,
  ) {
    this.#calls = calls;
    this.#identity = identity;
    this.#context = gatewayContext;
    const messages = new PlainMessages(calls, gatewayContext);
    const tables = new PlainTables(calls, identity);
    for (const path of ['/messages', '/send-message'])
      this.#addRoute('POST', path, FIELDS.send, (fields, context) =>
        messages.send(fields, context),
      );
    for (const path of ['/messages', '/get-chat-history'])
      this.#addRoute('GET', path, FIELDS.history, (fields, context) =>
        messages.listHistory(fields, context),
      );
    for (const verb of ['GET', 'POST'])
      this.#addRoute(verb, '/search-messages', SEARCH_FIELDS, (...args) =>
        handlePlainSearch(calls, ...args),
      );
    const reads: readonly (readonly [string, readonly string[], Handler])[] = [
      ['/get-messages', ['ack', 'limit'], (...args) => messages.listIncoming(...args)],
      ['/conversations', ['limit', 'page_token'], (...args) => messages.conversations(...args)],
      ['/users', ['user_id', 'username', 'limit'], (...args) => tables.users(...args)],
      ['/groups', ['group_id', 'limit', 'page_token'], (...args) => tables.listGroups(...args)],
      ['/group-members', [...GROUP, 'limit', 'page_token'], (...args) => tables.members(...args)],
      ['/get-status', ['user_id'], (...args) => this.#getStatus(...args)],
    ];
    for (const [path, fields, answer] of reads) this.#addRoute('GET', path, fields, answer);
    const writes: readonly (readonly [string, readonly string[], Handler])[] = [
      ['/signup', FIELDS.signUp, (...args) => this.#signUp(...args)],
      ['/login', ['username', 'password', 'device_id'], (...args) => this.#logIn(...args)],
      ['/refresh-token', ['refresh_token'], (...args) => this.#refresh(...args)],
      ['/update-status', ['status', 'status_text'], (...args) => this.#setStatus(...args)],
      ['/create-group', ['group_name', 'member_ids'], (...args) => this.#createGroup(...args)],
      ['/add-member', [...GROUP, 'user_id', 'role'], (...args) => this.#addMember(...args)],
      ['/remove-member', [...GROUP, 'user_id'], (...args) => this.#removeMember(...args)],
      ['/send-notification', ['user_id', 'title', 'body'], (...args) => this.#notify(...args)],
    ];
    for (const [path, fields, answer] of writes) this.#addRoute('POST', path, fields, answer);
    this.#addMediaRoutes(new PlainMedia(calls, media));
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
        handle: (fields, context) => route.handle({ ...fields, media_id: mediaId }, context),
      }
    );
  }

  /** Returns the path's HTTP methods, or an empty list if the path is not part of the plain API. */
  getVerbs(path: string): readonly string[] {
    return this.#verbs.get(path.replace(ONE_FILE, '/media/{media_id}')) ?? [];
  }

  #addMediaRoutes(media: PlainMedia): void {
    const create: Handler = (...args) => media.create(...args);
    const file: Handler = (...args) => media.file(...args);
    for (const path of ['/media', '/upload'])
      this.#addRoute(
        'POST',
        path,
        ['file_name', 'mime_type', 'size', 'kind'],
        create,
        (request, context) => media.upload(request, {}, context),
      );
    this.#addRoute('PUT', '/media/{media_id}', ['media_id'], file, (request, context) => {
      const [, mediaId] = ONE_FILE.exec(request.path) ?? [];
      return media.upload(request, { media_id: mediaId }, context);
    });
    this.#addRoute('GET', '/media/{media_id}', ['media_id'], file);
    this.#addRoute('GET', '/download', ['media_id'], file);
    this.#addRoute('GET', '/media', ['limit', 'page_token'], (...args) => media.list(...args));
  }

  // oxlint-disable-next-line max-params -- each call is one row of the route table
  #addRoute(
    verb: string,
    path: string,
    known: readonly string[],
    answer: Handler,
    handleUpload?: PlainRoute['handleUpload'],
  ): void {
    const required = known.filter((name) => REQUIRED_FIELDS[path]?.includes(name));
    const policy = verb === 'GET' ? { ...SIGNED_IN, isRead: true } : WRITE_POLICIES[path];
    invariant(policy !== undefined, 'plain.route-has-policy', { path });
    const { callers } = policy;
    this.#routes.set(`${verb} ${path}`, {
      ...(handleUpload === undefined ? {} : { handleUpload }),
      verb,
      path,
      fields: known,
      required,
      policy,
      admits: callers === 'all' || callers === 'services' ? callers : 'signed-in',
      takesKey: KEYED.has(`${verb} ${path}`),
      handle: (fields, context) => {
        assertKnownFields(fields, known);
        for (const name of required)
          if ((fields[name] ?? '') === '') throw badField(name, 'is required');
        return answer(fields, context);
      },
    });
    this.#verbs.set(path, [...this.getVerbs(path), verb]);
  }

  // ---- accounts

  async #signUp(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    const request = {
      ...readCredentials(fields),
      displayName: readTextField(fields, 'display_name'),
      inviteCode: readTextField(fields, 'invite_code'),
    };
    return this.#authenticate(201, 'Auth.SignUp', request, context);
  }

  async #logIn(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    return this.#authenticate(200, 'Auth.LogIn', readCredentials(fields), context);
  }

  async #refresh(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    const request = { refreshToken: readTextField(fields, 'refresh_token') };
    return this.#authenticate(200, 'Auth.Refresh', request, context);
  }

  async #authenticate(
    status: number,
    method: 'Auth.SignUp' | 'Auth.LogIn' | 'Auth.Refresh',
    request: Fields,
    context: PlainContext,
  ): Promise<PlainResponse> {
    const { json } = await this.#calls.call(method, request, context);
    const tokens = asObject(json['tokens']);
    return {
      status,
      json: {
        user_id: tokens['userId'],
        device_id: tokens['deviceId'],
        access_token: tokens['accessToken'],
        refresh_token: tokens['refreshToken'],
        expires_in: Math.floor(asNumber(tokens['expiresInMs']) / 1000),
      },
    };
  }

  // ---- status

  async #setStatus(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    const caller = requireCaller(context);
    const change = {
      ...(hasField(fields, 'status')
        ? { status: oneOf(requireField(fields, 'status'), STATUSES, 'status') }
        : {}),
      ...(hasField(fields, 'status_text')
        ? { statusText: readTextField(fields, 'status_text') }
        : {}),
    };
    if (Object.keys(change).length === 0) throw badField('status', 'is required');
    if (change.statusText !== undefined)
      assertFeatureEnabled('Users.UpdateMe', { updateMask: ['statusText'] }, this.#context);
    const visible = { kind: 'profile', text: { statusText: change.statusText } } as const;
    await this.#calls.runRoutine(checkVisibleFields(visible, caller, this.#context), context);
    const status = await this.#identity.setStatus(caller, change);
    this.#context.onStatusChange(caller.user);
    return toStatusResponse(status);
  }

  async #getStatus(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    const caller = requireCaller(context);
    authorizeRead(caller, 'get-status');
    const userId = readTextField(fields, 'user_id') || caller.userId;
    await this.#calls.runRoutine(requireVisibleUser(userId, caller, this.#context), context);
    const status = await this.#identity.getStatus(caller, userId);
    if (userId === caller.userId || !this.#context.features.includes('presence'))
      return toStatusResponse(status);
    const { json } = await this.#calls.call('Presence.Get', { userIds: [userId] }, context);
    const live = asString(asList(json['users'])[0]?.['status']);
    return toStatusResponse(THERE.has(live) ? { ...status, status: live } : status);
  }

  async #notify(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    const request = {
      userId: readTextField(fields, 'user_id'),
      title: readTextField(fields, 'title'),
      body: readTextField(fields, 'body'),
      requestId: context.key,
    };
    const { json } = await this.#calls.call('Notify.Send', request, context);
    return { status: 202, json: { notification_id: json['notificationId'] } };
  }

  // ---- groups

  async #createGroup(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    const members = fields['member_ids'] ?? [];
    if (!Array.isArray(members)) throw badField('member_ids', 'must be an array');
    const requestId = context.key || encodeUuid(newRawId(this.#context.wallMs()));
    const request = { requestId, name: readTextField(fields, 'group_name'), members };
    const { json, replayed } = await this.#calls.call('Conversations.Create', request, context);
    return {
      status: 201,
      json: toGroupColumns(json),
      ...(replayed ? { headers: { 'idempotent-replayed': 'true' } } : {}),
    };
  }

  async #addMember(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    const conversationId = requireConversation(fields);
    const userId = readTextField(fields, 'user_id');
    const request = { conversationId, userIds: [userId], role: readTextField(fields, 'role') };
    const { json } = await this.#calls.call('Conversations.AddMembers', request, context);
    const [member] = asList(json['members']);
    return { status: 200, json: toMemberColumns(conversationId, member ?? { userId }) };
  }

  /** Returns the membership that was just removed. */
  async #removeMember(fields: Fields, context: PlainContext): Promise<PlainResponse> {
    const conversationId = requireConversation(fields);
    const userId = readTextField(fields, 'user_id');
    const member = await this.#findMember(conversationId, userId, context);
    await this.#calls.call('Conversations.RemoveMember', { conversationId, userId }, context);
    return { status: 200, json: toMemberColumns(conversationId, member) };
  }

  async #findMember(conversationId: string, userId: string, context: PlainContext): Promise<Json> {
    let pageToken = '';
    for (let page = 0; page < MEMBER_PAGES_MAX; page++) {
      const request = { conversationId, pageSize: 200, pageToken };
      const { json } = await this.#calls.call('Conversations.ListMembers', request, context);
      const found = asList(json['members']).find((member) => member['userId'] === userId);
      if (found !== undefined) return found;
      pageToken = asString(json['nextPageToken']);
      if (pageToken === '') break;
    }
    return { userId };
  }
}

const MEMBER_PAGES_MAX = 50;

function readCredentials(fields: Fields): Fields {
  const deviceId = readTextField(fields, 'device_id');
  return {
    username: readTextField(fields, 'username'),
    password: readTextField(fields, 'password'),
    device: { deviceId },
  };
}

function toStatusResponse(status: Awaited<ReturnType<IdentityPort['getStatus']>>): PlainResponse {
  return {
    status: 200,
    json: {
      user_id: status.userId,
      status: status.status,
      status_text: status.statusText,
      last_seen: status.lastSeenTimeMs === 0 ? null : toRfc3339(status.lastSeenTimeMs),
    },
  };
}
