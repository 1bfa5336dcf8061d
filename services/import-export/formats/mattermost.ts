/**
 * Reads Mattermost's bulk export: JSON Lines of users, channels and posts (with replies nested in their posts), plus
 * the attachments alongside if they were exported.
 */
import { createHash } from 'node:crypto';
import { convertAttachment } from '../../../core/markup/attachments.ts';
import { convertMarkdown, type NameResolver } from '../../../core/portable/markup/dialects.ts';
import { EmojiNames } from '../../../core/markup/emoji-names.ts';
import { joinLines } from '../../../core/portable/markup/text-writer.ts';
import { findFile, type Archive } from './archive.ts';
import {
  PRIVATE_CHANNEL_WARNING,
  type SourceFile,
  type SourceMember,
  type SourceMessage,
  type SourceReaction,
  type SourceText,
  type HistorySink,
} from '../contract.ts';
import type { FileLine } from '../../../platform/system/file-text.ts';
import {
  getNumber,
  getObject,
  getObjects,
  getString,
  getStrings,
  type Json,
} from './json-fields.ts';
import { forEachObject } from './json-lines.ts';
import { parseUnixTime } from './native-fields.ts';

const EMPTY_ROOT: SourceText = { body: 'Thread from Mattermost', entities: [] };
const ADMIN = /admin/;
const GUEST = /\b(system|team)_guest\b/;
/** Line types that do not contain chat history. */
const CONFIGURATION = /^(version|team|scheme|role)$/;

export async function readMattermost(
  lines: AsyncIterable<FileLine>,
  { archive, path }: { readonly archive: Archive; readonly path: string },
  sink: HistorySink,
): Promise<void> {
  const reader = new MattermostReader(archive, sink);
  await forEachObject(lines, path, sink, (line, where) => reader.readLine(line, where));
  reader.finish();
}

class MattermostReader {
  readonly #archive: Archive;
  readonly #sink: HistorySink;
  readonly #users = new Map<string, string>();
  readonly #channels = new Map<string, Json>();
  readonly #members = new Map<string, SourceMember[]>();
  readonly #directs = new Set<string>();
  readonly #names: NameResolver = {
    getUserName: (key) => this.#users.get(key),
    findChannel: (name) => this.#findChannel(name),
    emoji: new EmojiNames(),
  };
  readonly #teams = new Set<string>();
  /** The team of the post that is being converted, or '' for a DM. */
  #team = '';

  constructor(archive: Archive, sink: HistorySink) {
    this.#archive = archive;
    this.#sink = sink;
  }

  readLine(line: Json, where: string): void {
    const type = getString(line, 'type');
    const record = getObject(line, type);
    this.#team = getString(record, 'team');
    if (type === 'version')
      this.#sink.noteTime?.(Date.parse(getString(getObject(line, 'info'), 'created')));
    for (const name of ['delete_at', 'deleted_at']) this.#sink.noteTime?.(getNumber(record, name));
    if (type === 'channel') this.#teams.add(this.#team);
    if (type === 'user' || type === 'bot') this.#addUser(record, type === 'bot', where);
    else if (type === 'channel') this.#channels.set(getChannelKey(record, 'name'), record);
    else if (type === 'direct_channel') this.#ensureDirect(readMembers(record, 'members'));
    else if (type === 'post') this.#addPost(this.#ensureChannel(record, where), record, where);
    else if (type === 'direct_post') this.#addDirectPost(record, where);
    else if (type === 'emoji')
      this.#sink.emoji({
        name: getString(record, 'name').toLowerCase(),
        path: this.#parseFile(record, 'image').path,
      });
    else if (!CONFIGURATION.test(type)) this.#sink.reportSkipped('lines of an unknown type', where);
  }

  /** Channels are emitted last, because memberships are listed on the user lines, which come after the channel lines. */
  finish(): void {
    const teams = new Set([...this.#channels.keys()].map((key) => key.split('/')[0]));
    for (const [key, channel] of this.#channels) {
      const isPublic = getString(channel, 'type') === 'O';
      if (isPublic && teams.size > 1)
        this.#sink.reportSkipped(PRIVATE_CHANNEL_WARNING, key, { isExpected: true });
      this.#sink.conversation({
        key,
        kind: 'group',
        name: getString(channel, 'display_name') || getString(channel, 'name'),
        description: getString(channel, 'purpose'),
        topic: getString(channel, 'header'),
        isChannel: isPublic && teams.size === 1,
        members: this.#members.get(key) ?? [],
        creator: '',
        timeMs: 0,
        isClosed: false,
        isArchived: getNumber(channel, 'deleted_at') > 0,
      });
    }
  }

  /** Only channels that everyone can read become links. Other names stay as the author typed them. */
  #findChannel(name: string): { name: string; conversation: string } | undefined {
    const [onlyTeam = ''] = this.#teams;
    const conversation = `${this.#team || onlyTeam}/${name}`;
    const channel = this.#channels.get(conversation) ?? {};
    if (this.#teams.size > 1 || getString(channel, 'type') !== 'O') return undefined;
    return { name: getString(channel, 'display_name') || name, conversation };
  }

  #addUser(user: Json, isBot: boolean, where: string): void {
    const username = getString(user, 'username').toLowerCase();
    if (username === '')
      return this.#sink.reportSkipped('users without a username', where, { kind: 'people' });
    if (this.#users.has(username)) return;
    const full = `${getString(user, 'first_name')} ${getString(user, 'last_name')}`.trim();
    const displayName =
      full || getString(user, 'nickname') || getString(user, 'display_name') || username;
    this.#users.set(username, displayName);
    const isGone = getNumber(user, 'delete_at') > 0;
    const teams = getObjects(user, 'teams');
    // Like a guest, a user without a team cannot read public channels. Converters may omit the field.
    const isOutsider =
      'teams' in user && teams.length === 0 && !isBot && !ADMIN.test(getString(user, 'roles'));
    const isGuest =
      isOutsider || [user, ...teams].some((each) => GUEST.test(getString(each, 'roles')));
    const photo = this.#parseFile(user, 'profile_image');
    this.#sink.person({
      ...{ key: username, username, displayName, isBot, isGone, isGuest },
      ...(!isGone && { email: getString(user, 'email'), title: getString(user, 'position') }),
      ...(!isGone && photo.path !== '' && { photo }),
    });
    for (const team of teams)
      for (const channel of getObjects(team, 'channels')) {
        const key = `${getString(team, 'name')}/${getString(channel, 'name')}`;
        const role = ADMIN.test(getString(channel, 'roles')) ? 'admin' : 'member';
        const members = this.#members.get(key) ?? [];
        this.#members.set(key, members);
        if (!isGone) members.push({ person: username, role });
      }
  }

  #ensureChannel(post: Json, where: string): string {
    const key = getChannelKey(post, 'channel');
    if (!this.#channels.has(key)) {
      this.#channels.set(key, { name: getString(post, 'channel') });
      this.#sink.reportSkipped(
        'posts in a channel that the export does not describe (imported anyway)',
        where,
        { isExpected: true },
      );
    }
    return key;
  }

  /** Also handles unnamed group conversations. */
  #ensureDirect(users: readonly string[]): string {
    const key = `direct ${users.join(' ')}`;
    if (this.#directs.has(key) || users.length === 0) return key;
    this.#directs.add(key);
    const isOfTwo = users.length <= 2;
    this.#sink.conversation({
      key,
      kind: isOfTwo ? 'direct' : 'group',
      ...(!isOfTwo && { isGroupDm: true }),
      name: isOfTwo ? '' : users.map((name) => this.#users.get(name) ?? name).join(', '),
      description: '',
      members: users.map((user) => ({ person: user, role: 'member' })),
      creator: '',
      timeMs: 0,
      isClosed: false,
    });
    return key;
  }

  /**
   * Skips posts without a member list. They would otherwise all end up in one group, where their authors could read
   * each other's DMs.
   */
  #addDirectPost(post: Json, where: string): void {
    const members = readMembers(post, 'channel_members');
    const loss = { kind: 'messages', count: 1 + getObjects(post, 'replies').length } as const;
    if (members.length === 0)
      this.#sink.reportSkipped('direct messages without members', where, loss);
    else this.#addPost(this.#ensureDirect(members), post, where);
  }

  #addPost(conversation: string, post: Json, where: string): void {
    const id = this.#addMessage(conversation, { post, where, replyTo: '' });
    for (const [i, reply] of getObjects(post, 'replies').entries())
      this.#addMessage(conversation, {
        post: reply,
        where: `${where}, reply ${i + 1}`,
        replyTo: id,
      });
  }

  /** Returns the ID that replies use to reference the post. */
  #addMessage(
    conversation: string,
    {
      post,
      where,
      replyTo,
    }: { readonly post: Json; readonly where: string; readonly replyTo: string },
  ): string {
    const sender = getString(post, 'user').toLowerCase();
    const createdAt = getNumber(post, 'create_at');
    const timeMs = parseUnixTime(String(createdAt)) ?? createdAt;
    this.#sink.noteTime?.(timeMs);
    // Two threads can have identical replies.
    const id = replyTo + derivePostId(post);
    const files = getObjects(post, 'attachments').map((each) => this.#parseFile(each));
    const props = getObject(post, 'props');
    const cards = getObjects(props, 'attachments').map((card) =>
      convertAttachment(card, this.#names, 'markdown'),
    );
    const text = joinLines([convertMarkdown(getString(post, 'message'), this.#names), ...cards]);
    const isValid = sender !== '' && timeMs > 0;
    const isEmpty = text.body.trim() === '' && files.length === 0;
    const isRoot = replyTo === '' && getObjects(post, 'replies').length > 0;
    const skipReason =
      getString(post, 'type').startsWith('system_') && !isRoot
        ? 'Mattermost system messages, such as join notices'
        : !isValid
          ? 'posts without a sender or a time'
          : isEmpty && !isRoot
            ? 'empty posts'
            : undefined;
    if (skipReason !== undefined) {
      this.#sink.reportSkipped(skipReason, where, { kind: 'messages', isExpected: isValid });
      this.#sink.noteSkipped?.(conversation, timeMs * 1000);
      return id;
    }
    if (!this.#users.has(sender)) {
      this.#users.set(sender, sender);
      const unknown = { isBot: false, isGone: true, isUndescribed: true };
      this.#sink.person({ key: sender, username: sender, displayName: sender, ...unknown });
    }
    const message: SourceMessage = {
      ...{
        id,
        sender,
        senderName: getWebhookName(props),
        text: isEmpty ? EMPTY_ROOT : text,
        files,
        replyTo,
        where,
      },
      thread: 'reply',
      timeUs: timeMs * 1000,
      editTimeMs: getNumber(post, 'edit_at'),
      isPinned: post['is_pinned'] === true,
      reactions: this.#parseReactions(getObjects(post, 'reactions')),
      expireAfterMs: 0,
    };
    this.#sink.message(conversation, message);
    return id;
  }

  /** If the file is missing from the archive, the importer will report it. */
  #parseFile(record: Json, field = 'path'): SourceFile {
    const given = getString(record, field).replace(/^\.?\//, '');
    const path =
      findFile(this.#archive, given) ?? findFile(this.#archive, `data/${given}`) ?? given;
    return { path, name: given.split(/[/\\]/).at(-1) ?? '', mimeType: '' };
  }

  #parseReactions(reactions: readonly Json[]): readonly SourceReaction[] {
    const users = new Map<string, string[]>();
    for (const reaction of reactions) {
      this.#sink.noteTime?.(getNumber(reaction, 'create_at'));
      const name = getString(reaction, 'emoji_name');
      const emoji = this.#names.emoji.resolve(name) ?? `:${name}:`;
      users.set(emoji, [...(users.get(emoji) ?? []), getString(reaction, 'user').toLowerCase()]);
    }
    return [...users].map(([emoji, who]) => ({ emoji, people: who }));
  }
}

/** The export does not include post IDs, so two posts count as the same only if their content is identical. */
function derivePostId(post: Json): string {
  const content = ['create_at', 'user', 'message', 'attachments', 'props'].map(
    (name) => post[name],
  );
  return createHash('sha256').update(JSON.stringify(content)).digest('base64').slice(0, 22);
}

/** A post's props are controlled by its author. Mattermost only shows `override_username` on posts from webhooks. */
function getWebhookName(props: Json): string {
  return getString(props, 'from_webhook') === 'true' ? getString(props, 'override_username') : '';
}

function getChannelKey(record: Json, name: string): string {
  return `${getString(record, 'team')}/${getString(record, name)}`;
}

function readMembers(record: Json, name: string): readonly string[] {
  const named = getStrings(record, name);
  const usernames =
    named.length > 0
      ? named
      : getObjects(record, 'participants').map((each) => getString(each, 'username'));
  return [...new Set(usernames.map((each) => each.toLowerCase()))].sort();
}
