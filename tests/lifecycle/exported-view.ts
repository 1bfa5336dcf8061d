/** Reads what one user sees through the API, reduced to the fields that export-coverage.ts declares as exported. */
import assert from 'node:assert/strict';
import type { DescField, DescMessage } from '@bufbuild/protobuf';
import { ChannelSchema } from '../../proto/gen/parley/client/v1/channels_pb.ts';
import { CustomEmojiSchema, EmojiImageSchema } from '../../proto/gen/parley/client/v1/emoji_pb.ts';
import { ReactorSchema } from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { ScheduledItemSchema } from '../../proto/gen/parley/client/v1/schedule_pb.ts';
import { FollowedThreadSchema } from '../../proto/gen/parley/client/v1/threads_pb.ts';
import { UserRecordSchema } from '../../proto/gen/parley/client/v1/user_data_pb.ts';
import { UserGroupSchema } from '../../proto/gen/parley/client/v1/user_groups_pb.ts';
import * as types from '../../proto/gen/parley/v1/types_pb.ts';
import type { Omission } from '../../services/import-export/testing/export-coverage.ts';
import { findCoverage } from '../../services/import-export/testing/coverage-lookup.ts';
import type { Json } from '../harness/users/rest-user.ts';
import { hashDownload } from './features/files.ts';
import type { Caller, World } from './world.ts';

const SEQUENCE_FIELDS = /^(sequence|replyTo|threadRoot|lastSequence|pins)$/;
const PLACE = /cnv_\w+(\/\d+)?/g;

/** Drops whole records. A difference may be ignored only under the name of a declared omission. */
function omit(
  _omission: Omission,
  records: readonly Json[],
  isOmitted: (record: Json) => boolean,
): Json[] {
  return records.filter((record) => !isOmitted(record));
}

export class ExportedView {
  readonly #world: World;
  readonly #user: Caller;
  /** Replaces IDs, which differ between servers. */
  readonly #labels = new Map<string, string>();
  readonly #messages = new Map<string, Json[]>();

  constructor(world: World, user: Caller) {
    this.#world = world;
    this.#user = user;
  }

  async read(): Promise<Json> {
    const conversations = await this.#list('/v1/conversations?pageSize=200', 'conversations');
    const channels = await this.#list('/v1/channels?includeArchived=true', 'channels');
    for (const { conversationId, name, peerUserId, createTimeMs } of conversations) {
      const id = String(conversationId);
      const label =
        typeof peerUserId === 'string' ? await this.#labelUser(peerUserId) : (name ?? createTimeMs);
      this.#labels.set(id, String(label));
      const all = await this.#list(`/v1/conversations/${id}/messages?limit=200`, 'messages');
      const kept = omit(
        'changes',
        all,
        ({ content, thread }) => !(content as Json | undefined)?.['message'] && !thread,
      );
      this.#messages.set(id, kept);
    }
    for (const { conversationId, name } of channels)
      this.#labels.set(String(conversationId), String(name));
    const userGroups: Json[] = [];
    for (const { userGroupId, handle } of await this.#list('/v1/user-groups', 'userGroups')) {
      this.#labels.set(String(userGroupId), `@${String(handle)}`);
      userGroups.push(
        ...(await this.#list(`/v1/user-groups?userGroupIds=${String(userGroupId)}`, 'userGroups')),
      );
    }
    const view: Json = { userGroups: await this.#reduceSet(UserGroupSchema, userGroups) };
    for (const conversation of conversations) {
      const id = String(conversation['conversationId']);
      if (conversation['kind'] === 'direct' && this.#messages.get(id)?.length === 0) continue;
      const label = `conversation ${this.#labels.get(id)}`;
      assert.ok(!(label in view), `there is a second ${label}`);
      view[label] = await this.#readConversation(conversation);
    }
    const emoji = await this.#list('/v1/emoji', 'emoji');
    const names = emoji.map(({ name }) => `names=${String(name)}`).join('&');
    return {
      ...view,
      me: await this.#reduce(
        types.UserSchema,
        await this.#world.call(this.#user, 'GET /v1/users/me'),
      ),
      channels: await this.#reduceSet(ChannelSchema, channels),
      threads: await this.#reduceSet(
        FollowedThreadSchema,
        await this.#list('/v1/threads', 'threads'),
      ),
      emoji: await this.#reduceSet(CustomEmojiSchema, emoji),
      images: await this.#reduceSet(
        EmojiImageSchema,
        await this.#list(`/v1/emoji-images?${names}`, 'images'),
      ),
      scheduled: await this.#reduceSet(
        ScheduledItemSchema,
        await this.#list('/v1/scheduled', 'items'),
      ),
      records: await this.#reduceSet(
        UserRecordSchema,
        omit(
          'readState',
          await this.#list('/v1/user-data', 'records'),
          ({ kind }) => kind === 'unread',
        ),
      ),
    };
  }

  async #readConversation(conversation: Json): Promise<Json> {
    const id = String(conversation['conversationId']);
    const path = `/v1/conversations/${id}`;
    const messages = [];
    for (const message of this.#messages.get(id) ?? []) {
      const reactors = message['reactions']
        ? await this.#list(`${path}/messages/${Number(message['sequence'])}/reactions`, 'reactors')
        : [];
      const fields = await this.#reduce(types.MessageSchema, message, id);
      messages.push({ ...fields, reactors: await this.#reduceSet(ReactorSchema, reactors) });
    }
    const all = await this.#list(`${path}/members`, 'members');
    const members = omit('guests', all, ({ role }) => role === 'guest');
    return {
      ...(await this.#reduce(types.ConversationSchema, conversation)),
      members: await this.#reduceSet(types.MemberSchema, members),
      messages,
    };
  }

  async #list(path: string, field: string): Promise<Json[]> {
    const page = (await this.#world.read(this.#user, path))[path] as Json;
    return (page[field] ?? []) as Json[];
  }

  async #reduceSet(type: DescMessage, records: readonly Json[]): Promise<Json[]> {
    const reduced: Json[] = [];
    for (const record of records) reduced.push(await this.#reduce(type, record));
    return reduced.sort((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b)));
  }

  /** `within` is the conversation that sequences belong to. */
  async #reduce(type: DescMessage, record: Json, within = ''): Promise<Json> {
    const isEntity = type.name === 'Entity';
    const conversation = isEntity
      ? within
      : ((record['conversationId'] as string | undefined) ?? within);
    const reduced: Json = {};
    for (const field of type.fields) {
      const coverage =
        findCoverage(field) ??
        assert.fail(`${field.toString()} is not declared in export-coverage.ts`);
      const given = record[field.jsonName];
      if (coverage !== 'exported' || given === undefined) continue;
      const values = [];
      for (const value of [given].flat())
        values.push(
          field.message
            ? await this.#reduce(field.message, value as Json, conversation)
            : await this.#translate(field, value, { record, conversation }),
        );
      const value = Array.isArray(given) ? values : values[0];
      if (value !== undefined && JSON.stringify(value) !== '{}') reduced[field.localName] = value;
    }
    return reduced;
  }

  /** Returns a value that is equal on both servers if it has the same meaning. */
  async #translate(
    { localName: name, parent }: DescField,
    value: unknown,
    { record, conversation }: { readonly record: Json; readonly conversation: string },
  ): Promise<unknown> {
    if (name === 'replyTo' && record['threadRoot']) return undefined;
    if (SEQUENCE_FIELDS.test(name)) return this.#labelPlace(`${conversation}/${Number(value)}`);
    // The list of messages shows where the history starts.
    if (name === 'historyFrom') return undefined;
    if (name === 'editTimeMs' || name === 'forwardOf') return true;
    if (typeof value !== 'string') return value;
    if (name === 'userGroupId') return this.#labels.get(value) ?? value;
    if (name === 'mediaId') return this.#hashFile(value);
    if (name === 'name' && parent.name === 'Attachment' && value === 'file') return undefined;
    if (/^usr_\w+$/.test(value)) return this.#labelUser(value);
    // A delivered reminder ends with a link to its own server.
    const text = name === 'data' ? atob(value) : value.replace(/\nhttp\S+\/#\/c\/\S+$/, '');
    return text.replace(PLACE, (place) => this.#labelPlace(place));
  }

  #labelPlace(place: string): string {
    const [id = '', sequence] = place.split('/');
    const label = this.#labels.get(id) ?? 'an unknown conversation';
    if (sequence === undefined) return label;
    return `${label}/${this.#messages.get(id)?.findIndex((each) => each['sequence'] === Number(sequence))}`;
  }

  /** An import gives a username to guests and erased users, who have none. */
  async #labelUser(id: string): Promise<string> {
    if (!this.#labels.has(id)) {
      const {
        kind,
        username = '',
        displayName = '',
      } = await this.#world.call<Record<string, string>>(this.#user, `GET /v1/users/${id}`);
      const isErased = kind === 'deleted' || displayName.startsWith('usr_');
      this.#labels.set(id, isErased ? 'an erased user' : displayName || username);
    }
    return this.#labels.get(id) ?? id;
  }

  async #hashFile(mediaId: string): Promise<string | undefined> {
    const { url } = await this.#world.call(this.#user, `GET /v1/media/${mediaId}`);
    return (await hashDownload(this.#world, String(url))).split(' ').at(-1);
  }
}
