/**
 * Reads a Slack export, which contains lists of users and conversations, and a folder per conversation with one file
 * per day. Uploaded files appear as links, although some tools also include the files themselves.
 */
import { EncodingError } from '../../../core/decode-text.ts';
import { convertAttachment } from '../../../core/markup/attachments.ts';
import { toCardType } from '../../../core/markup/card-types.ts';
import { convertMrkdwn, type NameResolver } from '../../../core/portable/markup/dialects.ts';
import { EmojiNames } from '../../../core/markup/emoji-names.ts';
import { joinLines, toPlainText } from '../../../core/portable/markup/text-writer.ts';
import { getNameVariants, type Archive } from './archive.ts';
import {
  PRIVATE_CHANNEL_WARNING,
  type SourceConversation,
  type SourceFile,
  type SourceLink,
  type SourceMember,
  type SourceMessage,
  type SourceUser,
  type SourceReaction,
  type HistorySink,
  type SourceText,
} from '../contract.ts';
import { salvageEntries } from './damaged-list.ts';
import { readText } from '../../../platform/system/file-text.ts';
import {
  isObject,
  getNumber,
  getObject,
  getObjects,
  getString,
  getStrings,
  type Json,
} from './json-fields.ts';
import { formatLink } from './format-link.ts';
import { parseEmojiList } from './slack-emoji.ts';
import { convertSlackText } from './slack-text.ts';

const USERS_FILES = ['users.json', 'org_users.json'];
const EMOJI_FILES = ['emoji.json', 'emojis.json'];
/** Folders for `dms` are named after the conversation's ID. All other folders use its name. */
const LISTS = ['channels', 'groups', 'mpims', 'dms'] as const;
const DAY = /^(.+)\/(\d{4}-\d{2}-\d{2}[^/]*)\.json$/i;
const UPLOADED = /(?:^|\/)__uploads\/([^/]+)\/[^/]+$/;
const ATTACHED = /\/attachments\/([A-Z0-9]+)-[^/]+$/;
/** Slack's own system messages. */
const SERVICE =
  /^(channel_|group_|bot_add|bot_remove|bot_enable|bot_disable|pinned_item|unpinned_item|ekm_|huddle_|sh_room_|tombstone)/;
const EMPTY_ROOT: SourceText = { body: 'Thread from Slack', entities: [] };
const SLACKBOT = 'USLACKBOT';
/** An Enterprise Grid export has a folder with lists and channels for each workspace. */
const WORKSPACE = /^(teams\/[^/]+\/)(?:users|channels|groups)\.json$/;
/** Matches a folder of canvas comments. The export does not list members for these folders. */
const CANVAS_FOLDER = /(^|\/)FC[:_]F[A-Z0-9]+[:_][^/]*$/;
const WARNING = { isExpected: true };
const SKIPPED_MESSAGE = { kind: 'messages', isExpected: true } as const;

export function isSlack(archive: Archive): boolean {
  return hasSlackLists(archive) || [...archive.files.keys()].some((path) => DAY.test(path));
}

export function hasSlackLists({ files }: Archive): boolean {
  const lists = [...USERS_FILES, ...LISTS.map((list) => `${list}.json`)];
  return lists.some((name) => files.has(name));
}

export function hasSlackUsers({ files }: Archive): boolean {
  return USERS_FILES.some((name) => files.has(name));
}

/** Returns the paths that an earlier export may have had for the file, when it had this name. */
export function listFormerPaths({ path, name }: SourceFile, formerName: string): readonly string[] {
  const id = (UPLOADED.exec(path) ?? ATTACHED.exec(path) ?? /^link (.+)$/.exec(path))?.[1];
  if (id === undefined) return [];
  const renamed = path.endsWith(name) ? [path.slice(0, -name.length) + formerName] : [];
  return [`link ${id}`, `__uploads/${id}/${formerName}`, ...renamed];
}

export async function readSlack(archive: Archive, sink: HistorySink): Promise<void> {
  await new SlackReader(archive, sink).read();
}

class SlackReader {
  readonly #archive: Archive;
  readonly #sink: HistorySink;
  readonly #users = new Map<string, SourceUser>();
  /** Maps the bot IDs used in messages to the corresponding bot users. */
  readonly #bots = new Map<string, string>();
  readonly #folders = new Map<string, string>();
  readonly #uploads = new Map<string, string>();
  /** The pins that conversations list, as the key and the message's timestamp. Their messages may lack `pinned_to`. */
  readonly #pins = new Set<string>();
  readonly #channels = new Map<string, { readonly name: string; readonly isPublic: boolean }>();
  readonly #names: NameResolver = {
    getUserName: (key) => this.#users.get(key)?.displayName,
    findChannel: (key) => this.#findChannel(key),
    emoji: new EmojiNames(),
  };
  #hasSeveralWorkspaces = false;
  /** The key of the conversation whose text is being converted. */
  #current = '';

  constructor(archive: Archive, sink: HistorySink) {
    this.#archive = archive;
    this.#sink = sink;
  }

  async read(): Promise<void> {
    const paths = [...this.#archive.files.keys()];
    const roots = ['', ...new Set(paths.flatMap((path) => WORKSPACE.exec(path)?.[1] ?? []))];
    this.#hasSeveralWorkspaces = roots.length > 2;
    for (const root of roots)
      for (const name of USERS_FILES)
        for (const user of await this.#readList(root + name)) this.#readUser(user, root + name);
    for (const root of roots)
      for (const list of LISTS)
        for (const [i, entry] of (await this.#readList(`${root}${list}.json`)).entries())
          this.#addConversation({ root, list }, entry, `${root}${list}.json: entry ${i + 1}`);
    for (const name of EMOJI_FILES) await this.#readEmoji(name);
    for (const root of roots)
      for (const kind of ['canvases', 'lists']) await this.#reportDocuments(root, kind);
    const days: string[] = [];
    for (const path of paths) {
      const id = (UPLOADED.exec(path) ?? ATTACHED.exec(path))?.[1];
      const folder = /^(.+)\/[^/]+\.json$/i.exec(path)?.[1] ?? '';
      if (id !== undefined) this.#uploads.set(id, path);
      else if (DAY.test(path)) days.push(path);
      else if (this.#folders.has(folder))
        this.#sink.reportSkipped(
          'JSON files in channel folders that are not named YYYY-MM-DD.json',
          path,
        );
    }
    for (const path of days.sort()) await this.#readDay(path);
  }

  /** As in Slack, a message does not reveal the name of another private conversation. */
  #findChannel(key: string): { name: string; conversation?: string } | undefined {
    const channel = this.#channels.get(key);
    if (channel === undefined) return undefined;
    const { name, isPublic } = channel;
    if (!isPublic && key !== this.#current) return { name: 'private-channel' };
    return isPublic && !this.#hasSeveralWorkspaces ? { name, conversation: key } : { name };
  }

  /** The report has each document's permalink, because its download URL contains a token. */
  async #reportDocuments(root: string, kind: string): Promise<void> {
    for (const entry of await this.#readList(`${root}${kind}.json`)) {
      if (entry['is_tombstoned'] === true) continue;
      const [link = ''] = getString(entry, 'permalink').split('?');
      const title = getString(entry, 'title') || getString(entry, 'name') || getString(entry, 'id');
      this.#sink.reportSkipped(
        `Slack ${kind} (not imported: save them before you close Slack)`,
        `${link} ${title}`.trim(),
        { ...WARNING, isListed: true, reason: 'task' },
      );
    }
  }

  /** Accepts the response of `emoji.list`, or only its `emoji` field. */
  async #readEmoji(path: string): Promise<void> {
    const value = this.#archive.files.has(path) ? await this.#readJson(path) : undefined;
    if (value === undefined) return;
    if (!isObject(value)) return this.#sink.reportSkipped('files that are not JSON objects', path);
    const list = isObject(value['emoji']) ? value['emoji'] : value;
    for (const emoji of parseEmojiList(list, this.#archive, this.#sink)) this.#sink.emoji(emoji);
  }

  /** A missing list is treated as empty, because exports of public channels contain fewer lists. */
  async #readList(path: string): Promise<readonly Json[]> {
    if (!this.#archive.files.has(path)) return [];
    const value = await this.#readJson(path);
    if (Array.isArray(value)) {
      const entries = value.filter(isObject);
      const count = value.length - entries.length;
      if (count > 0)
        this.#sink.reportSkipped('list entries that are not JSON objects', path, { count });
      return entries;
    }
    if (value !== undefined) this.#sink.reportSkipped('files that are not JSON arrays', path);
    return [];
  }

  /** Reports the problem and returns undefined if the file cannot be read. Another encoding rejects the export. */
  async #readJson(path: string): Promise<unknown> {
    let text: string | undefined;
    try {
      text = await readText(await this.#archive.open(path), path);
      if (text !== undefined) return JSON.parse(text) as unknown;
      this.#sink.reportSkipped('files that are too large', path);
    } catch (thrown) {
      if (thrown instanceof EncodingError) throw thrown;
      const entries = this.#salvageList(path, text ?? '');
      if (entries.length > 0) return entries;
      const why = thrown instanceof Error ? thrown.message.slice(0, 200) : '';
      this.#sink.reportSkipped('damaged files', `${path}: ${why}`);
    }
    return undefined;
  }

  #salvageList(path: string, text: string): readonly unknown[] {
    const parts = salvageEntries(text);
    const whole = parts.filter(({ value }) => value !== undefined);
    if (whole.length === 0) return [];
    for (const { line, value } of parts)
      if (value === undefined)
        this.#sink.reportSkipped(
          'damaged entries (the rest of their files is read)',
          `${path}: line ${line}`,
        );
    return whole.map(({ value }) => value);
  }

  #readUser(user: Json, where: string): void {
    const key = getString(user, 'id');
    if (key === '')
      return this.#sink.reportSkipped('users without an id', where, { kind: 'people' });
    this.#noteTime(user, 'updated');
    const profile = getObject(user, 'profile');
    const username = getString(user, 'name');
    const names = [
      getString(profile, 'real_name'),
      getString(user, 'real_name'),
      `${getString(profile, 'first_name')} ${getString(profile, 'last_name')}`.trim(),
      getString(profile, 'display_name'),
      username,
      key,
    ];
    const displayName = names.find((name) => name.trim() !== '') ?? key;
    const isBot = user['is_bot'] === true || key === SLACKBOT;
    const isGone = user['deleted'] === true;
    const isGuest = ['is_restricted', 'is_ultra_restricted', 'is_stranger'].some(
      (flag) => user[flag] === true,
    );
    this.#addUser({
      ...{ key, username: username || key, displayName, isBot, isGone, isGuest },
      ...(!isGone && readProfile(user)),
    });
    const botId = getString(profile, 'bot_id');
    if (botId !== '') this.#bots.set(botId, key);
  }

  #addUser(user: SourceUser): void {
    if (this.#users.has(user.key)) return;
    this.#users.set(user.key, user);
    this.#sink.person(user);
  }

  #addConversation(
    { root, list }: { readonly root: string; readonly list: (typeof LISTS)[number] },
    entry: Json,
    where: string,
  ): void {
    const key = getString(entry, 'id');
    const folder = list === 'dms' ? key : getString(entry, 'name');
    if (key === '' || folder === '')
      return this.#sink.reportSkipped('conversations without a name', where, {
        kind: 'conversations',
      });
    const users = getStrings(entry, 'members');
    const isDirect = list === 'dms';
    const isOfTwo = isDirect && users.length > 0 && users.length <= 2;
    // Slack's API lists group DMs among the private channels, and an export tool may leave them there.
    const isMpim = list === 'mpims' || entry['is_mpim'] === true;
    // Slack does not list the members of an archived channel. If the channel was public, every full member could read
    // it.
    const isPublic = list === 'channels' && entry['is_private'] !== true && !isMpim;
    const members = users.map((user): SourceMember => ({ person: user, role: 'member' }));
    for (const spelling of [...getNameVariants(folder), key])
      if (spelling === folder || !this.#folders.has(root + spelling))
        this.#folders.set(root + spelling, key);
    this.#channels.set(key, { name: folder, isPublic });
    for (const pin of getObjects(entry, 'pins')) {
      this.#pins.add(`${key} ${getTimestamp(pin, 'id')}`);
      this.#noteTime(pin, 'created');
    }
    for (const name of ['topic', 'purpose']) this.#noteTime(getObject(entry, name), 'last_set');
    this.#current = key;
    const readField = (name: string): string =>
      toPlainText(convertMrkdwn(getString(getObject(entry, name), 'value').trim(), this.#names));
    if (isPublic && this.#hasSeveralWorkspaces)
      this.#sink.reportSkipped(PRIVATE_CHANNEL_WARNING, folder, WARNING);
    this.#sink.conversation({
      key,
      kind: isOfTwo ? 'direct' : 'group',
      name: isMpim ? this.#joinNames(users) : folder,
      description: readField('purpose'),
      ...((isMpim || (isDirect && !isOfTwo)) && { isGroupDm: true }),
      topic: isMpim ? '' : readField('topic'),
      isChannel: isPublic && !this.#hasSeveralWorkspaces,
      members: users.length === 0 && isPublic ? undefined : members,
      creator: getString(entry, 'creator'),
      timeMs: getNumber(entry, 'created') * 1000,
      ...(entry['is_general'] === true && { isDefault: true }),
      isClosed: false,
      isArchived: entry['is_archived'] === true,
    });
  }

  #noteTime(entry: Json, name: string): void {
    this.#sink.noteTime?.(getNumber(entry, name) * 1000);
  }

  /** Builds a readable name from the members' names, because Slack gives group DMs names like `mpdm-ann--bob--cleo-1`. */
  #joinNames(users: readonly string[]): string {
    return users.map((key) => this.#users.get(key)?.displayName ?? key).join(', ');
  }

  async #readDay(path: string): Promise<void> {
    const folder = DAY.exec(path)?.[1] ?? '';
    if (CANVAS_FOLDER.test(folder)) {
      const { length: count } = await this.#readList(path);
      return this.#sink.reportSkipped('comments on canvases', path, { ...SKIPPED_MESSAGE, count });
    }
    const key = this.#folders.get(folder) ?? this.#addUnlisted(folder);
    this.#current = key;
    for (const [i, entry] of (await this.#readList(path)).entries()) {
      const where = `${path}: message ${i + 1}`;
      const message = this.#parseMessage(entry, where);
      if (message !== undefined) this.#sink.message(key, message);
    }
  }

  /** Handles a conversation that was deleted or whose list is missing. */
  #addUnlisted(folder: string): string {
    const key = `folder ${folder}`;
    this.#folders.set(folder, key);
    this.#sink.reportSkipped(
      'conversations that the export does not describe (imported without members)',
      folder,
      WARNING,
    );
    const unknown = { description: '', members: [], creator: '', timeMs: 0 };
    const conversation: SourceConversation = {
      ...{ key, kind: 'group', name: folder, isClosed: false },
      ...unknown,
    };
    this.#sink.conversation(conversation);
    return key;
  }

  #parseMessage(entry: Json, where: string): SourceMessage | undefined {
    const subtype = getString(entry, 'subtype');
    const id = getTimestamp(entry, 'ts');
    const thread = getTimestamp(entry, 'thread_ts');
    const hasReplies = getNumber(entry, 'reply_count') > 0;
    this.#noteTime(entry, 'ts');
    const timeUs = Math.round(getNumber(entry, 'ts') * 1e6);
    if (SERVICE.test(subtype) && !hasReplies) {
      if (subtype !== 'tombstone') this.#sink.noteSkipped?.(this.#current, timeUs);
      this.#sink.reportSkipped(
        'Slack system messages, such as join notices',
        where,
        SKIPPED_MESSAGE,
      );
      return undefined;
    }
    if (subtype === 'message_changed' || subtype === 'message_deleted') {
      this.#sink.reportSkipped('earlier versions of messages', where, SKIPPED_MESSAGE);
      return undefined;
    }
    if (!(timeUs > 0)) {
      this.#sink.reportSkipped('messages without a time', where, { kind: 'messages' });
      return undefined;
    }
    const { files, text } = this.#parseContent(entry, where);
    const isEmpty = text.body.trim() === '' && files.length === 0;
    if (isEmpty && !hasReplies) {
      this.#sink.reportSkipped('empty messages', where, SKIPPED_MESSAGE);
      this.#sink.noteSkipped?.(this.#current, timeUs);
      return undefined;
    }
    return {
      ...{ timeUs, id, files, where },
      text: isEmpty ? EMPTY_ROOT : text,
      ...this.#resolveSender(entry),
      ...(subtype === 'tombstone' && { isTombstone: true }),
      replyTo: thread === id ? '' : thread,
      ...(thread !== id && thread !== '' && { rootTimeUs: Math.round(Number(thread) * 1e6) }),
      thread: /^(thread|reply)_broadcast$/.test(subtype) ? 'broadcast' : 'reply',
      editTimeMs: Math.round(getNumber(getObject(entry, 'edited'), 'ts') * 1000),
      isPinned:
        getStrings(entry, 'pinned_to').length > 0 || this.#pins.has(`${this.#current} ${id}`),
      reactions: this.#parseReactions(entry, where),
      expireAfterMs: 0,
    };
  }

  #resolveSender(entry: Json): { readonly sender: string; readonly senderName: string } {
    const username = getString(entry, 'username');
    const botId = getString(entry, 'bot_id');
    const user = getString(entry, 'user') || getString(getObject(entry, 'comment'), 'user');
    const sender = user || (this.#bots.get(botId) ?? (botId === '' ? '' : `bot ${botId}`));
    if (sender === '') return { sender: SLACKBOT, senderName: username };
    const known = this.#users.get(sender);
    if (known === undefined) {
      const profile = getObject(entry, 'user_profile');
      const bot = getString(getObject(entry, 'bot_profile'), 'name') || username;
      const shown = getString(profile, 'real_name') || getString(profile, 'display_name') || bot;
      this.#addUser({
        key: sender,
        username: getString(profile, 'name') || bot || sender,
        displayName: shown || sender,
        isBot: user === '',
        isGone: true,
        isUndescribed: true,
      });
    }
    const isOther = username !== '' && known?.isBot === true && username !== known.displayName;
    return { sender, senderName: isOther ? username : '' };
  }

  #parseContent(
    entry: Json,
    where: string,
  ): { readonly text: SourceText; readonly files: readonly SourceFile[] } {
    const source = getString(entry, 'text') || getString(getObject(entry, 'comment'), 'comment');
    const texts: SourceText[] = [
      convertSlackText(source, getObjects(entry, 'blocks'), this.#names),
    ];
    if (getString(entry, 'subtype') === 'me_message')
      texts.splice(0, 1, formatWhole('italic', texts[0]));
    const shared = getFiles(entry);
    for (const card of getObjects(entry, 'attachments')) {
      if (card['is_share'] === true || card['is_msg_unfurl'] === true) {
        texts.push(this.#formatForwarded(card));
        shared.push(...getFiles(card));
      } else if (getString(card, 'from_url') === '' && getString(card, 'original_url') === '')
        texts.push(convertAttachment(card, this.#names, 'mrkdwn'));
      else this.#sink.reportSkipped('link previews (the links are kept)', where, WARNING);
    }
    const files: SourceFile[] = [];
    const missing: SourceFile[] = [];
    for (const file of new Map(
      shared.map((each) => [getString(each, 'id') || each, each]),
    ).values()) {
      const path = this.#uploads.get(getString(file, 'id'));
      const name = getString(file, 'name') || getString(file, 'title') || 'file';
      const link = readFileLink(file);
      if (path !== undefined) files.push(toSourceFile(path, name, file));
      else if (link !== undefined)
        files.push({ ...toSourceFile(`link ${getString(file, 'id')}`, name, file), link });
      else {
        const problem = /^(tombstone|hidden_by_limit)$/.test(getString(file, 'mode'))
          ? 'that were deleted in Slack or are hidden by its free plan'
          : 'that are not in the export (the links are kept)';
        const unavailable = { problem, pageUrl: getString(file, 'permalink') };
        const isDeleted = getString(file, 'mode') === 'tombstone';
        const deleted = isDeleted && { path: `link ${getString(file, 'id')}`, isDeleted };
        missing.push({ path: '', name, mimeType: '', unavailable, ...deleted });
      }
    }
    return { text: joinLines(texts), files: [...missing, ...files] };
  }

  /** Returns the original author's name, as a link to the original message, followed by the message's text. */
  #formatForwarded(card: Json): SourceText {
    const author =
      this.#users.get(getString(card, 'author_id'))?.displayName ??
      (getString(card, 'author_name') || getString(card, 'author_subname') || 'Slack');
    const blocks = getObjects(card, 'message_blocks').flatMap((each) =>
      getObjects(getObject(each, 'message'), 'blocks'),
    );
    const text = convertSlackText(
      getString(card, 'text'),
      blocks.length > 0 ? blocks : getObjects(card, 'blocks'),
      this.#names,
    );
    // Omit the author's name, which is already in the heading.
    const rest = {
      ...card,
      author_name: '',
      footer: '',
      text: '',
      blocks: blocks.length > 0 ? card['blocks'] : [],
      fallback: text.body === '' ? card['fallback'] : '',
    };
    const content = joinLines([
      text,
      convertAttachment({ ...rest, color: '' }, this.#names, 'mrkdwn'),
    ]);
    const heading = formatLink(
      '↪',
      author,
      getString(card, 'from_url') || getString(card, 'original_url'),
    );
    return joinLines([heading, formatWhole(toCardType(getString(card, 'color')), content)]);
  }

  /**
   * Older exports store reactions to a file or file comment on the file or comment object itself. Custom emoji are left
   * as names.
   */
  #parseReactions(entry: Json, where: string): readonly SourceReaction[] {
    const isComment = getString(entry, 'subtype') === 'file_comment';
    const holders = [entry, ...(isComment ? [getObject(entry, 'comment')] : getFiles(entry))];
    const found = new Map<string, Set<string>>();
    const partial = new Set<string>();
    for (const reaction of holders.flatMap((holder) => getObjects(holder, 'reactions'))) {
      const name = getString(reaction, 'name');
      const emoji = this.#names.emoji.resolve(name) ?? `:${name}:`;
      const users = getStrings(reaction, 'users');
      found.set(emoji, new Set([...(found.get(emoji) ?? []), ...users]));
      const count = getNumber(reaction, 'count') - users.length;
      const loss = { kind: 'reactions', count, isExpected: true } as const;
      if (count <= 0) continue;
      partial.add(emoji);
      this.#sink.reportSkipped('reactions whose users Slack does not list', where, loss);
    }
    return [...found].map(([emoji, users]) => ({
      emoji,
      people: [...users],
      ...(partial.has(emoji) && { isPartial: true }),
    }));
  }
}

/** Scripts that rewrite an export may turn timestamp strings into numbers. */
function getTimestamp(entry: Json, name: string): string {
  const value = entry[name];
  return typeof value === 'number' ? value.toFixed(6) : getString(entry, name);
}

function getFiles(holder: Json): Json[] {
  const single = getObject(holder, 'file');
  return [...getObjects(holder, 'files'), ...('id' in single ? [single] : [])];
}

function toSourceFile(path: string, name: string, file: Json): SourceFile {
  const width = getNumber(file, 'original_w');
  const height = getNumber(file, 'original_h');
  const size = width > 0 && height > 0 ? { width, height } : {};
  return { path, name, mimeType: getString(file, 'mimetype'), ...size };
}

/** Returns undefined for a file that Slack does not store, such as a Google document. */
function readFileLink(file: Json): SourceLink | undefined {
  const url = getString(file, 'url_private_download') || getString(file, 'url_private');
  const isStored =
    file['is_external'] !== true && /^(hosted|snippet|)$/.test(getString(file, 'mode'));
  if (url === '' || getString(file, 'id') === '' || !isStored) return undefined;
  return { url, pageUrl: getString(file, 'permalink'), sizeBytes: getNumber(file, 'size') };
}

function readProfile(user: Json): Pick<SourceUser, 'email' | 'title' | 'timeZone' | 'photo'> {
  const profile = getObject(user, 'profile');
  // Users who have not uploaded a photo get a generated one.
  const hasPhoto = profile['is_custom_image'] === true || 'image_original' in profile;
  const sizes = hasPhoto ? ['image_512', 'image_192', 'image_original'] : [];
  const url = sizes.map((name) => getString(profile, name)).find((each) => each !== '');
  return {
    email: getString(profile, 'email'),
    title: getString(profile, 'title'),
    timeZone: getString(user, 'tz'),
    ...(url && { photo: { path: `photo ${url}`, name: 'photo', mimeType: '', link: { url } } }),
  };
}

function formatWhole(
  type: string | undefined,
  text: SourceText = { body: '', entities: [] },
): SourceText {
  if (type === undefined || text.body === '') return text;
  const whole = { type, offset: 0, length: text.body.length };
  return { ...text, entities: [whole, ...text.entities] };
}
