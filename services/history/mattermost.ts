/**
 * Reads Mattermost's bulk export: JSON Lines of users, channels and posts (with replies nested in their posts), plus
 * the attachments alongside if they were exported.
 */
import { createHash } from 'node:crypto';
import { attachmentText } from '../../core/markup/attachments.ts';
import { markdownText, type KnownNames } from '../../core/markup/dialects.ts';
import { EmojiNames } from '../../core/markup/emoji-names.ts';
import { joinLines } from '../../core/markup/text-writer.ts';
import { findFile, type Archive } from './archive.ts';
import {
  joinDescriptions,
  type PastFile,
  type PastMember,
  type PastMessage,
  type PastReaction,
  type PastSink,
} from './contract.ts';
import type { FileLine } from './file-text.ts';
import { numberIn, objectIn, objectsIn, textIn, textsIn, type Json } from './json-fields.ts';
import { eachObject } from './json-lines.ts';
import { unixTimeMs } from './own-fields.ts';

const ADMIN = /admin/;
const GUEST = /\b(system|team)_guest\b/;
/** Line types that do not contain chat history. */
const CONFIGURATION = /^(version|team|scheme|role)$/;

export async function readMattermost(
  lines: AsyncIterable<FileLine>,
  { archive, path }: { readonly archive: Archive; readonly path: string },
  sink: PastSink,
): Promise<void> {
  const reader = new MattermostReader(archive, sink);
  await eachObject(lines, path, sink, (line, where) => reader.take(line, where));
  reader.end();
}

class MattermostReader {
  readonly #archive: Archive;
  readonly #sink: PastSink;
  readonly #people = new Map<string, string>();
  readonly #channels = new Map<string, Json>();
  readonly #members = new Map<string, PastMember[]>();
  readonly #directs = new Set<string>();
  readonly #names: KnownNames = {
    personNamed: (key) => this.#people.get(key),
    emoji: new EmojiNames(),
  };

  constructor(archive: Archive, sink: PastSink) {
    this.#archive = archive;
    this.#sink = sink;
  }

  take(line: Json, where: string): void {
    const type = textIn(line, 'type');
    const record = objectIn(line, type);
    if (type === 'user' || type === 'bot') this.#addPerson(record, type === 'bot', where);
    else if (type === 'channel') this.#channels.set(keyOf(record, 'name'), record);
    else if (type === 'direct_channel') this.#direct(membersOf(record, 'members'));
    else if (type === 'post') this.#addPost(this.#channelOf(record, where), record, where);
    else if (type === 'direct_post') this.#addDirectPost(record, where);
    else if (type === 'emoji')
      this.#sink.leftOut('custom emoji (messages and reactions show their names)', where, {
        isExpected: true,
      });
    else if (!CONFIGURATION.test(type)) this.#sink.leftOut('lines of an unknown type', where);
  }

  /** Memberships are listed on the user lines, which come after the channels. */
  end(): void {
    for (const [key, channel] of this.#channels)
      this.#sink.conversation({
        key,
        kind: 'group',
        name: textIn(channel, 'display_name') || textIn(channel, 'name'),
        description: joinDescriptions(textIn(channel, 'purpose'), textIn(channel, 'header')),
        members: this.#members.get(key) ?? [],
        creator: '',
        timeMs: 0,
        isClosed: numberIn(channel, 'deleted_at') > 0,
      });
  }

  #addPerson(user: Json, isBot: boolean, where: string): void {
    const username = textIn(user, 'username').toLowerCase();
    if (username === '')
      return this.#sink.leftOut('users without a username', where, { kind: 'people' });
    if (this.#people.has(username)) return;
    const full = `${textIn(user, 'first_name')} ${textIn(user, 'last_name')}`.trim();
    const displayName =
      textIn(user, 'nickname') || full || textIn(user, 'display_name') || username;
    this.#people.set(username, displayName);
    const isGone = numberIn(user, 'delete_at') > 0;
    const isGuest = [user, ...objectsIn(user, 'teams')].some((each) =>
      GUEST.test(textIn(each, 'roles')),
    );
    this.#sink.person({ key: username, username, displayName, isBot, isGone, isGuest });
    for (const team of objectsIn(user, 'teams'))
      for (const channel of objectsIn(team, 'channels')) {
        const key = `${textIn(team, 'name')}/${textIn(channel, 'name')}`;
        const role = ADMIN.test(textIn(channel, 'roles')) ? 'admin' : 'member';
        const members = this.#members.get(key) ?? [];
        this.#members.set(key, members);
        if (!isGone) members.push({ person: username, role });
      }
  }

  #channelOf(post: Json, where: string): string {
    const key = keyOf(post, 'channel');
    if (!this.#channels.has(key)) {
      this.#channels.set(key, { name: textIn(post, 'channel') });
      this.#sink.leftOut(
        'posts in a channel that the export does not describe (imported anyway)',
        where,
        { isExpected: true },
      );
    }
    return key;
  }

  /** Also handles unnamed group conversations. */
  #direct(people: readonly string[]): string {
    const key = `direct ${people.join(' ')}`;
    if (this.#directs.has(key) || people.length === 0) return key;
    this.#directs.add(key);
    const isOfTwo = people.length <= 2;
    this.#sink.conversation({
      key,
      kind: isOfTwo ? 'direct' : 'group',
      name: isOfTwo ? '' : people.map((name) => this.#people.get(name) ?? name).join(', '),
      description: '',
      members: people.map((person) => ({ person, role: 'member' })),
      creator: '',
      timeMs: 0,
      isClosed: false,
    });
    return key;
  }

  /** Posts without a member list would all end up in one group, where their authors could read each other's DMs. */
  #addDirectPost(post: Json, where: string): void {
    const members = membersOf(post, 'channel_members');
    const loss = { kind: 'messages', count: 1 + objectsIn(post, 'replies').length } as const;
    if (members.length === 0) this.#sink.leftOut('direct messages without members', where, loss);
    else this.#addPost(this.#direct(members), post, where);
  }

  #addPost(conversation: string, post: Json, where: string): void {
    const id = this.#add(conversation, { post, where, replyTo: '' });
    for (const [i, reply] of objectsIn(post, 'replies').entries())
      this.#add(conversation, { post: reply, where: `${where}, reply ${i + 1}`, replyTo: id });
  }

  /** Returns the id that replies use to reference the post. */
  #add(
    conversation: string,
    {
      post,
      where,
      replyTo,
    }: { readonly post: Json; readonly where: string; readonly replyTo: string },
  ): string {
    const sender = textIn(post, 'user').toLowerCase();
    const createdAt = numberIn(post, 'create_at');
    const timeMs = unixTimeMs(String(createdAt)) ?? createdAt;
    const id = postId(post);
    const files = objectsIn(post, 'attachments').map((each) => this.#fileOf(each));
    const props = objectIn(post, 'props');
    const cards = objectsIn(props, 'attachments').map((card) =>
      attachmentText(card, this.#names, 'markdown'),
    );
    const text = joinLines([markdownText(textIn(post, 'message'), this.#names), ...cards]);
    const trouble = textIn(post, 'type').startsWith('system_')
      ? 'Mattermost system messages, such as join notices'
      : sender === '' || timeMs <= 0
        ? 'posts without a sender or a time'
        : text.body.trim() === '' && files.length === 0
          ? 'empty posts'
          : undefined;
    if (trouble !== undefined) {
      this.#sink.leftOut(trouble, where, {
        kind: 'messages',
        isExpected: sender !== '' && timeMs > 0,
      });
      return '';
    }
    if (!this.#people.has(sender)) {
      this.#people.set(sender, sender);
      const unknown = { isBot: false, isGone: true };
      this.#sink.person({ key: sender, username: sender, displayName: sender, ...unknown });
    }
    const message: PastMessage = {
      ...{
        id,
        sender,
        senderName: webhookNameOf(props),
        text,
        files,
        replyTo,
        where,
      },
      timeUs: timeMs * 1000,
      editTimeMs: numberIn(post, 'edit_at'),
      isPinned: post['is_pinned'] === true,
      reactions: this.#reactionsOf(objectsIn(post, 'reactions')),
      expireAfterMs: 0,
    };
    this.#sink.message(conversation, message);
    return id;
  }

  /** The importer reports a file that is not in the archive. */
  #fileOf(attachment: Json): PastFile {
    const given = textIn(attachment, 'path').replace(/^\.?\//, '');
    const path =
      findFile(this.#archive, given) ?? findFile(this.#archive, `data/${given}`) ?? given;
    return { path, name: given.split(/[/\\]/).at(-1) ?? '', mimeType: '' };
  }

  #reactionsOf(reactions: readonly Json[]): readonly PastReaction[] {
    const people = new Map<string, string[]>();
    for (const reaction of reactions) {
      const name = textIn(reaction, 'emoji_name');
      const emoji = this.#names.emoji.of(name) ?? `:${name}:`;
      people.set(emoji, [...(people.get(emoji) ?? []), textIn(reaction, 'user').toLowerCase()]);
    }
    return [...people].map(([emoji, who]) => ({ emoji, people: who }));
  }
}

/** The export does not include post IDs, so two posts count as the same only if their content is identical. */
function postId(post: Json): string {
  const content = ['create_at', 'user', 'message', 'attachments', 'props'].map(
    (name) => post[name],
  );
  return createHash('sha256').update(JSON.stringify(content)).digest('base64').slice(0, 22);
}

/** A post's author chooses its props. Mattermost shows `override_username` only on posts from webhooks. */
function webhookNameOf(props: Json): string {
  return textIn(props, 'from_webhook') === 'true' ? textIn(props, 'override_username') : '';
}

function keyOf(record: Json, name: string): string {
  return `${textIn(record, 'team')}/${textIn(record, name)}`;
}

function membersOf(record: Json, name: string): readonly string[] {
  const named = textsIn(record, name);
  const told =
    named.length > 0
      ? named
      : objectsIn(record, 'participants').map((each) => textIn(each, 'username'));
  return [...new Set(told.map((each) => each.toLowerCase()))].sort();
}
