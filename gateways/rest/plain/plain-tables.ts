/**
 * Returns users, groups and members as table rows for the plain API. Only rows that the caller is allowed to see are
 * returned.
 */
import type { IdentityPort } from '../../../api/routines/ports.ts';
import { requireCaller } from '../../../api/runtime/unary-calls.ts';
import type { JsonCalls } from '../calls.ts';
import type { Fields } from '../request-input.ts';
import {
  toGroupColumns,
  asList,
  toMemberColumns,
  asString,
  toUserColumns,
  type Json,
} from './columns.ts';
import { requireConversation, readCountField, readTextField } from './fields.ts';
import type { PlainResponse } from './plain-messages.ts';
import type { CallerContext } from '../../../api/methods/caller.ts';

/** Each status requires a separate query to the accounts service. */
const STATUSES_TOGETHER = 16;

export class PlainTables {
  readonly #calls: JsonCalls;
  readonly #identity: IdentityPort;

  constructor(calls: JsonCalls, identity: IdentityPort) {
    this.#calls = calls;
    this.#identity = identity;
  }

  /** Returns one user by ID or name. If neither is given, returns the results of an empty search. */
  async users(fields: Fields, context: CallerContext): Promise<PlainResponse> {
    const caller = requireCaller(context);
    const { found, truncated } = await this.#findUsers(fields, context);
    const rows: Json[] = [];
    for (let at = 0; at < found.length; at += STATUSES_TOGETHER) {
      const some = found.slice(at, at + STATUSES_TOGETHER).map(async (user) => {
        const { status } = await this.#identity.getStatus(caller, asString(user['userId']));
        return toUserColumns(user, status);
      });
      rows.push(...(await Promise.all(some)));
    }
    return { status: 200, json: { users: rows, truncated } };
  }

  /** Returns the caller's groups, most recently changed first, or only the specified group. */
  async listGroups(fields: Fields, context: CallerContext): Promise<PlainResponse> {
    const conversationId = readTextField(fields, 'group_id');
    if (conversationId !== '') {
      const { json } = await this.#calls.call('Conversations.Get', { conversationId }, context);
      return buildGroupsResponse([json], '');
    }
    const request = readPagination(fields);
    const { json } = await this.#calls.call('Sync.ListConversations', request, context);
    return buildGroupsResponse(asList(json['conversations']), json['nextPageToken']);
  }

  async members(fields: Fields, context: CallerContext): Promise<PlainResponse> {
    const conversationId = requireConversation(fields);
    const request = { conversationId, ...readPagination(fields) };
    const { json } = await this.#calls.call('Conversations.ListMembers', request, context);
    const members = asList(json['members']).map((one) => toMemberColumns(conversationId, one));
    const next = asString(json['nextPageToken']) || null;
    return { status: 200, json: { group_members: members, next_page_token: next } };
  }

  async #findUsers(
    fields: Fields,
    context: CallerContext,
  ): Promise<{ readonly found: readonly Json[]; readonly truncated: boolean }> {
    const userId = readTextField(fields, 'user_id');
    if (userId !== '')
      return {
        found: [(await this.#calls.call('Users.Get', { userId }, context)).json],
        truncated: false,
      };
    const username = readTextField(fields, 'username');
    const request = { query: username, pageSize: readCountField(fields, 'limit') || undefined };
    const { json } = await this.#calls.call('Users.Search', request, context);
    const found = asList(json['users']).filter(
      (user) => username === '' || user['username'] === username,
    );
    return { found, truncated: username === '' && json['truncated'] === true };
  }
}

function readPagination(fields: Fields): Fields {
  return {
    pageSize: readCountField(fields, 'limit'),
    pageToken: readTextField(fields, 'page_token'),
  };
}

/** A page may have fewer groups than requested, because direct conversations are filtered out. */
function buildGroupsResponse(
  conversations: readonly Json[],
  nextPageToken: unknown,
): PlainResponse {
  const groups = conversations.filter(({ kind }) => kind === 'group').map(toGroupColumns);
  return { status: 200, json: { groups, next_page_token: asString(nextPageToken) || null } };
}
