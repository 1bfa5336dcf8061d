/** Writes a source as the files of an export. Names start with the format, so that all formats can share a server. */
import assert from 'node:assert/strict';
import { crc32, deflateSync } from 'node:zlib';
import type { Json } from '../../../harness/users/rest-user.ts';
import { listPosts, SHARED_MS, type Chat, type File, type Post, type Source } from './source.ts';

type Files = Record<string, Buffer>;

/** `slackUrl` is the origin of linked files. Its paths are those of `serveLink`. */
export function writeExport(given: Source, slackUrl: string): Files {
  const people = given.people.filter(({ isAbsent }) => !isAbsent);
  const chats = given.chats
    .filter(({ isAbsent }) => !isAbsent)
    .map((chat) => ({
      ...chat,
      members: chat.members.filter((id) => people.some((each) => each.id === id)),
    }));
  const write = { slack: writeSlack, mattermost: writeMattermost, parley: writeParley }[
    given.format
  ];
  return write({ ...given, people, chats }, slackUrl);
}

/** Returns the content of a linked file or photo, which the path encodes. */
export function serveLink(path: string): Buffer | undefined {
  const [, kind, content = ''] = path.split('/').map(decodeURIComponent);
  if (kind === 'files') return Buffer.from(content);
  return kind === 'photos' ? createImage(content) : undefined;
}

/** Returns a PNG of one pixel, whose color depends on the name. */
function createImage(name: string): Buffer {
  const chunk = (type: string, data: Buffer): Buffer => {
    const bytes = Buffer.concat([Buffer.alloc(4), Buffer.from(type), data, Buffer.alloc(4)]);
    bytes.writeUInt32BE(data.length);
    bytes.writeUInt32BE(crc32(bytes.subarray(4, -4)), bytes.length - 4);
    return bytes;
  };
  const color = crc32(name);
  return Buffer.concat([
    Buffer.from('89504e470d0a1a0a', 'hex'),
    chunk('IHDR', Buffer.from('00000001000000010802000000', 'hex')),
    chunk('IDAT', deflateSync(Buffer.from([0, color, color >> 8, color >> 16]))),
    chunk('IEND', Buffer.alloc(0)),
  ]);
}

function pack(files: Files, path: string, { name, content, state }: File): string {
  if (state === 'packed')
    files[path] = name.endsWith('.png') ? createImage(content) : Buffer.from(content);
  return path;
}

function groupReactions({ reactions }: Post): [string, string[]][] {
  const grouped = Map.groupBy(reactions, ([emoji]) => emoji);
  return [...grouped].map(([emoji, pairs]) => [emoji, pairs.map(([, person]) => person)]);
}

function joinWords(...words: (string | undefined)[]): string {
  return words.filter(Boolean).join(' ');
}

function toLines(lines: readonly object[]): Buffer {
  return Buffer.from(lines.map((line) => JSON.stringify(line)).join('\n'));
}

function toSlackId(chat: string): string {
  return `C${chat.replaceAll('-', '').toUpperCase()}`;
}

function writeSlack({ people, chats, emoji }: Source, slackUrl: string): Files {
  const files: Files = {};
  const lists: Record<string, Json[]> = {
    'users.json': people.map(({ id, username, name, photo, ...person }) => ({
      ...{ id, name: `slack-${username}`, tz: person.timeZone },
      ...{ is_bot: person.isBot, deleted: person.isGone, is_restricted: person.isGuest },
      profile: {
        ...{ real_name: name, title: person.title, email: person.email },
        ...(photo && { image_original: `${slackUrl}/photos/${photo}` }),
      },
    })),
  };
  // Slack gives the messages of one millisecond different microseconds.
  const toTs = ({ timeMs, sender }: Post): string =>
    `${(timeMs / 1000).toFixed(3)}${timeMs % 1000 === SHARED_MS && sender !== 'ann' ? '002' : '001'}`;
  const toFile = (file: File): Json => {
    const { id, name, content, state } = file;
    pack(files, `__uploads/${id}/${name}`, file);
    const link = {
      url_private: `${slackUrl}/files/${encodeURIComponent(content)}`,
      size: content.length,
    };
    return {
      id,
      name,
      mimetype: 'text/plain',
      permalink: `https://example.org/${id}`,
      ...(state === 'linked' && link),
    };
  };
  for (const chat of chats) {
    const { members, creator } = chat;
    const id = toSlackId(chat.id);
    const name = `slack-${chat.name}`;
    const dmList = members.length === 2 ? 'dms' : 'mpims';
    const list = chat.kind === 'dm' ? dmList : chat.isPrivate ? 'groups' : 'channels';
    (lists[`${list}.json`] ??= []).push({
      ...{ id, name, members, creator, created: chat.timeMs / 1000 },
      ...{ topic: { value: chat.topic }, purpose: { value: chat.description } },
      ...{ is_archived: chat.isArchived, is_general: chat.id === 'general' },
    });
    for (const post of listPosts('slack', chat)) {
      const { root, bold, url, mention, channel, card, editTimeMs } = post;
      const day = new Date(post.timeMs).toISOString().slice(0, 10);
      const replyCount = post.replies.filter(({ isAbsent }) => !isAbsent).length;
      (lists[`${list === 'dms' ? id : name}/${day}.json`] ??= []).push({
        ...{ type: 'message', ts: toTs(post), user: post.sender, username: post.senderName },
        text: joinWords(
          post.text,
          bold && `*${bold}*`,
          url && `<${url}|page>`,
          mention && `<@${mention}>`,
          channel && `<#${toSlackId(channel)}>`,
        ),
        ...(card && { attachments: [{ text: card }] }),
        ...(editTimeMs && { edited: { user: post.sender, ts: (editTimeMs / 1000).toFixed(6) } }),
        ...(post.isPinned && { pinned_to: [id] }),
        reactions: groupReactions(post).map(([each, users]) => ({
          name: each,
          users,
          count: users.length,
        })),
        files: post.files.map(toFile),
        ...(replyCount > 0 && { thread_ts: toTs(post), reply_count: replyCount }),
        ...(root && { thread_ts: toTs(root) }),
        ...(post.isBroadcast && { subtype: 'thread_broadcast' }),
        ...(post.isTombstone && {
          subtype: 'tombstone',
          user: 'USLACKBOT',
          text: 'This message was deleted.',
        }),
      });
    }
  }
  const images = Object.entries(emoji).map(([name, image]) => {
    files[`emojis/slack-${name}.png`] = createImage(image);
    return [`slack-${name}`, `${slackUrl}/photos/${image}`];
  });
  files['emoji.json'] = Buffer.from(JSON.stringify(Object.fromEntries(images)));
  for (const [path, list] of Object.entries(lists)) files[path] = Buffer.from(JSON.stringify(list));
  return files;
}

function writeMattermost({ people, chats, emoji }: Source): Files {
  const files: Files = {};
  const lines: object[] = [{ type: 'version', version: 1 }];
  const add = (type: string, record: object): void => void lines.push({ type, [type]: record });
  const toName = (name: string): string => `mattermost-${name}`;
  const addImage = (name: string): string => {
    files[`data/images/${name}.png`] = createImage(name);
    return `images/${name}.png`;
  };
  const channels = chats.filter(({ kind }) => kind === 'channel');
  for (const { slug, name, topic, description, isPrivate, isArchived, timeMs } of channels)
    add('channel', {
      ...{
        team: 'team',
        name: toName(slug),
        display_name: toName(name),
        type: isPrivate ? 'P' : 'O',
      },
      ...{ header: topic, purpose: description, deleted_at: isArchived ? timeMs : 0 },
    });
  for (const { id, username, name, title, email, photo, isBot, isGuest, isGone } of people) {
    const joined = channels
      .filter(({ members }) => members.includes(id))
      .map(({ slug, admins }) => ({
        name: toName(slug),
        roles: admins.includes(id) ? 'channel_admin' : '',
      }));
    add(isBot ? 'bot' : 'user', {
      ...{ username: toName(username), first_name: name, position: title, email },
      ...{ roles: isGuest ? 'system_guest' : 'system_user', delete_at: isGone ? 1 : 0 },
      ...(photo && { profile_image: addImage(photo) }),
      teams: [{ name: 'team', channels: joined }],
    });
  }
  const toPost = (post: Post): object => {
    const { bold, url, mention, channel, card, senderName } = post;
    return {
      ...{
        user: toName(post.sender),
        create_at: post.timeMs,
        edit_at: post.editTimeMs ?? 0,
        is_pinned: post.isPinned,
      },
      message: joinWords(
        post.text,
        bold && `**${bold}**`,
        url && `[page](${url})`,
        mention && `@${toName(mention)}`,
        channel && `~${toName(channel)}`,
      ),
      props: {
        ...(card && { attachments: [{ text: card }] }),
        ...(senderName && { from_webhook: 'true', override_username: senderName }),
      },
      reactions: post.reactions.map(([name, user]) => ({ emoji_name: name, user: toName(user) })),
      attachments: post.files.map((file) => ({
        path: pack(files, `data/${file.id}/${file.name}`, file).slice('data/'.length),
      })),
      replies: post.replies.filter(({ isAbsent }) => !isAbsent).map(toPost),
    };
  };
  for (const { kind, slug, members, posts } of chats)
    for (const post of posts.filter(({ isAbsent }) => !isAbsent))
      if (kind === 'dm')
        add('direct_post', { ...toPost(post), channel_members: members.map(toName) });
      else add('post', { ...toPost(post), team: 'team', channel: toName(slug) });
  for (const [name, image] of Object.entries(emoji))
    add('emoji', { name: toName(name), image: addImage(image) });
  return { ...files, 'export.jsonl': toLines(lines) };
}

function writeParley({ people, chats, emoji, items }: Source): Files {
  const files: Files = {};
  const toFile = (file: File): Json => {
    const { thumbnail } = file.native ?? {};
    if (typeof thumbnail === 'string') files[thumbnail] = createImage(thumbnail);
    return { path: pack(files, `files/${file.id}`, file), name: file.name, ...file.native };
  };
  const lines = [
    ...people.map(({ id, username, name, title, timeZone, isBot: bot, isGone: gone }) => ({
      ...{ type: 'person', id, username: `parley-${username}`, name, title, timeZone, bot, gone },
    })),
    ...chats.flatMap((chat) => [
      toParleyConversation(chat),
      ...listPosts('parley', chat).map((post) => ({
        ...{ type: 'message', conversation: chat.id, id: post.id, timeMs: post.timeMs },
        ...{ sender: post.sender, senderName: post.senderName, ...toParleyText(post) },
        ...{ editTimeMs: post.editTimeMs, pinned: post.isPinned, deleted: post.isTombstone },
        reactions: groupReactions(post).map(([name, users]) => ({
          emoji: `:${name}:`,
          people: users,
        })),
        files: post.files.map(toFile),
        ...(post.root && {
          replyTo: post.root.id,
          thread: post.isBroadcast ? 'broadcast' : 'reply',
        }),
        ...post.native,
      })),
    ]),
    ...Object.entries(emoji).map(([name, image]) => ({
      ...{ type: 'emoji', name: `parley-${name}`, person: 'ann' },
      image: createImage(image).toString('base64'),
    })),
    ...items,
  ];
  return { ...files, 'export.jsonl': toLines(lines) };
}

function toParleyConversation({
  id,
  kind,
  creator,
  timeMs,
  topic,
  description,
  ...chat
}: Chat): Json {
  const members = chat.members.map((member) => ({
    id: member,
    role: chat.admins.includes(member) ? 'admin' : 'member',
  }));
  if (kind === 'dm') return { type: 'conversation', id, kind: 'direct', members, creator };
  return {
    ...{
      type: 'conversation',
      id,
      name: `parley-${chat.name}`,
      members,
      creator,
      timeMs,
      topic,
      description,
    },
    ...{ channel: !chat.isPrivate, archived: chat.isArchived, ...chat.native },
  };
}

function toParleyText({ text: first, bold, url, mention, channel }: Post): Json {
  let text = first;
  const entities: Json[] = [];
  const append = (word: string, entity: Json): void => {
    assert.notEqual(text, '');
    entities.push({ ...entity, offset: text.length + 1, length: word.length });
    text += ` ${word}`;
  };
  if (bold) append(bold, { type: 'bold' });
  if (url) append('page', { type: 'link', url });
  if (mention) append(`@${mention}`, { type: 'mention', person: mention });
  if (channel) append(`#${channel}`, { type: 'channel', conversation: channel });
  return { text, entities };
}
