/**
 * Reads Slack's export: lists of users and conversations, and a folder per conversation with one file per day. Uploaded
 * files appear as links, although some tools add the files themselves.
 */
import { attachmentText, blocksText } from '../../core/markup/attachments.ts';
import { slackText, type KnownNames } from '../../core/markup/dialects.ts';
import { EmojiNames } from '../../core/markup/emoji-names.ts';
import { joinLines, plainText, TextWriter } from '../../core/markup/text-writer.ts';
import { spellingsOf, type Archive } from './archive.ts';
import {
  joinDescriptions,
  type PastConversation,
  type PastFile,
  type PastMember,
  type PastMessage,
  type PastPerson,
  type PastReaction,
  type PastSink,
  type PastText,
} from './contract.ts';
import { partsOfList } from './damaged-list.ts';
import { wholeText } from './file-text.ts';
import {
  isObject,
  numberIn,
  objectIn,
  objectsIn,
  textIn,
  textsIn,
  type Json,
} from './json-fields.ts';

const PEOPLE_FILES = ['users.json', 'org_users.json'];
/** Folders of `dms` are named by id, and all other folders by name. */
const LISTS = ['channels', 'groups', 'mpims', 'dms'] as const;
const DAY = /^(.+)\/(\d{4}-\d{2}-\d{2}[^/]*)\.json$/i;
const UPLOADED = /(?:^|\/)__uploads\/([^/]+)\/[^/]+$/;
const ATTACHED = /\/attachments\/([A-Z0-9]+)-[^/]+$/;
/** Slack's own system messages. */
const SERVICE =
  /^(channel_|group_|bot_add|bot_remove|bot_enable|bot_disable|pinned_item|unpinned_item|ekm_|huddle_|sh_room_|tombstone)/;
const SLACKBOT = 'USLACKBOT';
/** An Enterprise Grid export has a folder with lists and channels for each workspace. */
const WORKSPACE = /^(teams\/[^/]+\/)(?:users|channels|groups)\.json$/;
/** Matches a folder of canvas comments. The export does not list their members. */
const CANVAS_FOLDER = /(^|\/)FC[:_]F[A-Z0-9]+[:_][^/]*$/;
const WARNING = { isExpected: true };
const SKIPPED_MESSAGE = { kind: 'messages', isExpected: true } as const;

export function isSlack(archive: Archive): boolean {
  return hasSlackLists(archive) || [...archive.files.keys()].some((path) => DAY.test(path));
}

export function hasSlackLists({ files }: Archive): boolean {
  const lists = [...PEOPLE_FILES, ...LISTS.map((list) => `${list}.json`)];
  return lists.some((name) => files.has(name));
}

export function hasSlackUsers({ files }: Archive): boolean {
  return PEOPLE_FILES.some((name) => files.has(name));
}

export async function readSlack(archive: Archive, sink: PastSink): Promise<void> {
  await new SlackReader(archive, sink).read();
}

class SlackReader {
  readonly #archive: Archive;
  readonly #sink: PastSink;
  readonly #people = new Map<string, PastPerson>();
  /** Maps the bot IDs used in messages to the corresponding bot users. */
  readonly #bots = new Map<string, string>();
  readonly #folders = new Map<string, string>();
  readonly #uploads = new Map<string, string>();
  readonly #channels = new Map<string, string>();
  readonly #names: KnownNames = {
    personNamed: (key) => this.#people.get(key)?.displayName,
    channelNamed: (key) => this.#channels.get(key),
    emoji: new EmojiNames(),
  };

  constructor(archive: Archive, sink: PastSink) {
    this.#archive = archive;
    this.#sink = sink;
  }

  async read(): Promise<void> {
    const paths = [...this.#archive.files.keys()];
    const roots = ['', ...new Set(paths.flatMap((path) => WORKSPACE.exec(path)?.[1] ?? []))];
    for (const root of roots)
      for (const name of PEOPLE_FILES)
        for (const user of await this.#list(root + name)) this.#addUser(user, root + name);
    for (const root of roots)
      for (const list of LISTS)
        for (const [i, entry] of (await this.#list(`${root}${list}.json`)).entries())
          this.#addConversation({ root, list }, entry, `${root}${list}.json: entry ${i + 1}`);
    const days: string[] = [];
    for (const path of paths) {
      const id = (UPLOADED.exec(path) ?? ATTACHED.exec(path))?.[1];
      const folder = /^(.+)\/[^/]+\.json$/i.exec(path)?.[1] ?? '';
      if (id !== undefined) this.#uploads.set(id, path);
      else if (DAY.test(path)) days.push(path);
      else if (this.#folders.has(folder))
        this.#sink.leftOut(
          'JSON files in channel folders that are not named YYYY-MM-DD.json',
          path,
        );
    }
    for (const path of days.sort()) await this.#readDay(path);
  }

  /** A missing list is treated as empty, because exports of public channels contain fewer lists. */
  async #list(path: string): Promise<readonly Json[]> {
    if (!this.#archive.files.has(path)) return [];
    const value = await this.#json(path);
    if (Array.isArray(value)) {
      const entries = value.filter(isObject);
      const count = value.length - entries.length;
      if (count > 0) this.#sink.leftOut('list entries that are not JSON objects', path, { count });
      return entries;
    }
    if (value !== undefined) this.#sink.leftOut('files that are not JSON arrays', path);
    return [];
  }

  /** Reports the problem and returns undefined if the file cannot be read. */
  async #json(path: string): Promise<unknown> {
    let text: string | undefined;
    try {
      text = await wholeText(await this.#archive.open(path));
      if (text !== undefined) return JSON.parse(text) as unknown;
      this.#sink.leftOut('files that are too large', path);
    } catch (thrown) {
      const entries = this.#undamaged(path, text ?? '');
      if (entries.length > 0) return entries;
      const why = thrown instanceof Error ? thrown.message.slice(0, 200) : '';
      this.#sink.leftOut('damaged files', `${path}: ${why}`);
    }
    return undefined;
  }

  #undamaged(path: string, text: string): readonly unknown[] {
    const parts = partsOfList(text);
    const whole = parts.filter(({ value }) => value !== undefined);
    if (whole.length === 0) return [];
    for (const { line, value } of parts)
      if (value === undefined)
        this.#sink.leftOut(
          'damaged entries (the rest of their files is read)',
          `${path}: line ${line}`,
        );
    return whole.map(({ value }) => value);
  }

  #addUser(user: Json, where: string): void {
    const key = textIn(user, 'id');
    if (key === '') return this.#sink.leftOut('users without an id', where, { kind: 'people' });
    const profile = objectIn(user, 'profile');
    const username = textIn(user, 'name');
    const names = [
      textIn(profile, 'display_name'),
      textIn(profile, 'real_name'),
      textIn(user, 'real_name'),
      username,
      key,
    ];
    const displayName = names.find((name) => name.trim() !== '') ?? key;
    const isBot = user['is_bot'] === true || key === SLACKBOT;
    const isGone = user['deleted'] === true;
    const isGuest = ['is_restricted', 'is_ultra_restricted', 'is_stranger'].some(
      (flag) => user[flag] === true,
    );
    this.#addPerson({ key, username: username || key, displayName, isBot, isGone, isGuest });
    const botId = textIn(profile, 'bot_id');
    if (botId !== '') this.#bots.set(botId, key);
  }

  #addPerson(person: PastPerson): void {
    if (this.#people.has(person.key)) return;
    this.#people.set(person.key, person);
    this.#sink.person(person);
  }

  #addConversation(
    { root, list }: { readonly root: string; readonly list: (typeof LISTS)[number] },
    entry: Json,
    where: string,
  ): void {
    const key = textIn(entry, 'id');
    const folder = list === 'dms' ? key : textIn(entry, 'name');
    if (key === '' || folder === '')
      return this.#sink.leftOut('conversations without a name', where, { kind: 'conversations' });
    const people = textsIn(entry, 'members');
    const isDirect = list === 'dms';
    const isOfTwo = isDirect && people.length > 0 && people.length <= 2;
    // Slack does not list the members of an archived channel. If the channel was public, every full member could read
    // it.
    const isPublic = list === 'channels' && entry['is_private'] !== true;
    const members = people.map((person): PastMember => ({ person, role: 'member' }));
    for (const spelling of [...spellingsOf(folder), key])
      if (spelling === folder || !this.#folders.has(root + spelling))
        this.#folders.set(root + spelling, key);
    if (!isDirect) this.#channels.set(key, folder);
    const description = joinDescriptions(
      textIn(objectIn(entry, 'purpose'), 'value'),
      textIn(objectIn(entry, 'topic'), 'value'),
    );
    this.#sink.conversation({
      key,
      kind: isOfTwo ? 'direct' : 'group',
      name: list === 'mpims' ? this.#namesOf(people) : folder,
      description: plainText(slackText(description, this.#names)),
      members: people.length === 0 && isPublic ? undefined : members,
      creator: textIn(entry, 'creator'),
      timeMs: numberIn(entry, 'created') * 1000,
      isClosed: entry['is_archived'] === true,
    });
  }

  /** Slack names a group DM like `mpdm-ann--bob--cleo-1`. */
  #namesOf(people: readonly string[]): string {
    return people.map((key) => this.#people.get(key)?.displayName ?? key).join(', ');
  }

  async #readDay(path: string): Promise<void> {
    const folder = DAY.exec(path)?.[1] ?? '';
    if (CANVAS_FOLDER.test(folder)) {
      const { length: count } = await this.#list(path);
      return this.#sink.leftOut('comments on canvases', path, { ...SKIPPED_MESSAGE, count });
    }
    const key = this.#folders.get(folder) ?? this.#unlisted(folder);
    for (const [i, entry] of (await this.#list(path)).entries()) {
      const where = `${path}: message ${i + 1}`;
      const message = this.#messageOf(entry, where);
      if (message !== undefined) this.#sink.message(key, message);
    }
  }

  /** Handles a conversation that was deleted or whose list is missing. */
  #unlisted(folder: string): string {
    const key = `folder ${folder}`;
    this.#folders.set(folder, key);
    this.#sink.leftOut(
      'conversations that the export does not describe (imported without members)',
      folder,
      WARNING,
    );
    const unknown = { description: '', members: [], creator: '', timeMs: 0 };
    const conversation: PastConversation = {
      ...{ key, kind: 'group', name: folder, isClosed: false },
      ...unknown,
    };
    this.#sink.conversation(conversation);
    return key;
  }

  #messageOf(entry: Json, where: string): PastMessage | undefined {
    const subtype = textIn(entry, 'subtype');
    if (SERVICE.test(subtype)) {
      this.#sink.leftOut('Slack system messages, such as join notices', where, SKIPPED_MESSAGE);
      return undefined;
    }
    if (subtype === 'message_changed' || subtype === 'message_deleted') {
      this.#sink.leftOut('earlier versions of messages', where, SKIPPED_MESSAGE);
      return undefined;
    }
    const id = timestampIn(entry, 'ts');
    const timeUs = Math.round(numberIn(entry, 'ts') * 1e6);
    if (!(timeUs > 0)) {
      this.#sink.leftOut('messages without a time', where, { kind: 'messages' });
      return undefined;
    }
    const { files, text } = this.#contentOf(entry, where);
    if (text.body.trim() === '' && files.length === 0) {
      this.#sink.leftOut('empty messages', where, SKIPPED_MESSAGE);
      return undefined;
    }
    const thread = timestampIn(entry, 'thread_ts');
    return {
      ...{ timeUs, id, text, files, where },
      ...this.#senderOf(entry),
      replyTo: thread === id ? '' : thread,
      editTimeMs: Math.round(numberIn(objectIn(entry, 'edited'), 'ts') * 1000),
      isPinned: textsIn(entry, 'pinned_to').length > 0,
      reactions: this.#reactionsOf(entry, where),
      expireAfterMs: 0,
    };
  }

  #senderOf(entry: Json): { readonly sender: string; readonly senderName: string } {
    const username = textIn(entry, 'username');
    const botId = textIn(entry, 'bot_id');
    const user = textIn(entry, 'user') || textIn(objectIn(entry, 'comment'), 'user');
    const sender = user || (this.#bots.get(botId) ?? (botId === '' ? '' : `bot ${botId}`));
    if (sender === '') return { sender: SLACKBOT, senderName: username };
    const known = this.#people.get(sender);
    if (known === undefined) {
      const profile = objectIn(entry, 'user_profile');
      const bot = textIn(objectIn(entry, 'bot_profile'), 'name') || username;
      const shown = textIn(profile, 'display_name') || textIn(profile, 'real_name') || bot;
      this.#addPerson({
        key: sender,
        username: textIn(profile, 'name') || bot || sender,
        displayName: shown || sender,
        isBot: user === '',
        isGone: true,
      });
    }
    const isOther = username !== '' && known?.isBot === true && username !== known.displayName;
    return { sender, senderName: isOther ? username : '' };
  }

  #contentOf(
    entry: Json,
    where: string,
  ): { readonly text: PastText; readonly files: readonly PastFile[] } {
    const source = textIn(entry, 'text') || textIn(objectIn(entry, 'comment'), 'comment');
    const useBlocks = source === '' || this.#hasLayout(objectsIn(entry, 'blocks'));
    const texts = [useBlocks ? blocksText(entry, this.#names) : slackText(source, this.#names)];
    if (textIn(entry, 'subtype') === 'me_message') texts.splice(0, 1, inItalics(texts[0]));
    const shared = filesIn(entry);
    for (const card of objectsIn(entry, 'attachments')) {
      if (card['is_share'] === true || card['is_msg_unfurl'] === true) {
        texts.push(this.#forwardedText(card));
        shared.push(...filesIn(card));
      } else if (textIn(card, 'from_url') === '' && textIn(card, 'original_url') === '')
        texts.push(attachmentText(card, this.#names, 'mrkdwn'));
      else this.#sink.leftOut('link previews (the links are kept)', where, WARNING);
    }
    const files: PastFile[] = [];
    for (const file of new Map(shared.map((each) => [textIn(each, 'id') || each, each])).values()) {
      const path = this.#uploads.get(textIn(file, 'id'));
      const name = textIn(file, 'name') || textIn(file, 'title') || 'file';
      if (path !== undefined) files.push(fileOf(path, name, file));
      else {
        const what = /^(tombstone|hidden_by_limit)$/.test(textIn(file, 'mode'))
          ? 'files that were deleted in Slack or are hidden by its free plan'
          : 'files that are not in the export (the links are kept)';
        this.#sink.leftOut(what, `${where}: ${name}`, { kind: 'files', isExpected: true });
        texts.push(linkTo('📎', name, textIn(file, 'permalink')));
      }
    }
    return { text: joinLines(texts), files };
  }

  /**
   * If a message has an app's layout blocks, `text` is only the notification fallback. In a user's message, `rich_text`
   * duplicates `text`.
   */
  #hasLayout(blocks: readonly Json[]): boolean {
    const layout = blocks.filter((block) => block['type'] !== 'rich_text');
    return layout.length > 0 && blocksText({ blocks: layout }, this.#names).body.trim() !== '';
  }

  /** Returns the original author, linked to the original message, followed by the message's text. */
  #forwardedText(card: Json): PastText {
    const author =
      this.#people.get(textIn(card, 'author_id'))?.displayName ??
      (textIn(card, 'author_name') || textIn(card, 'author_subname') || 'Slack');
    const blocks = objectsIn(card, 'message_blocks').flatMap((each) =>
      objectsIn(objectIn(each, 'message'), 'blocks'),
    );
    const hasText = textIn(card, 'text') !== '' && !this.#hasLayout(blocks);
    // Omit the author's name, which is already in the heading.
    const content = {
      ...card,
      author_name: '',
      footer: '',
      text: hasText ? card['text'] : '',
      blocks: hasText ? [] : [...objectsIn(card, 'blocks'), ...blocks],
    };
    const heading = linkTo('↪', author, textIn(card, 'from_url') || textIn(card, 'original_url'));
    return joinLines([heading, attachmentText(content, this.#names, 'mrkdwn')]);
  }

  /** Older exports store reactions to a file or file comment inside that object. A custom emoji keeps its name. */
  #reactionsOf(entry: Json, where: string): readonly PastReaction[] {
    const isComment = textIn(entry, 'subtype') === 'file_comment';
    const holders = [entry, ...(isComment ? [objectIn(entry, 'comment')] : filesIn(entry))];
    const found = new Map<string, Set<string>>();
    for (const reaction of holders.flatMap((holder) => objectsIn(holder, 'reactions'))) {
      const name = textIn(reaction, 'name');
      const emoji = this.#names.emoji.of(name) ?? `:${name}:`;
      const users = textsIn(reaction, 'users');
      found.set(emoji, new Set([...(found.get(emoji) ?? []), ...users]));
      const count = numberIn(reaction, 'count') - users.length;
      const loss = { kind: 'reactions', count, isExpected: true } as const;
      if (count > 0) this.#sink.leftOut('reactions whose users Slack does not list', where, loss);
    }
    return [...found].map(([emoji, people]) => ({ emoji, people: [...people] }));
  }
}

/** Scripts that rewrite an export turn timestamps into numbers. */
function timestampIn(entry: Json, name: string): string {
  const value = entry[name];
  return typeof value === 'number' ? value.toFixed(6) : textIn(entry, name);
}

function filesIn(holder: Json): Json[] {
  const single = objectIn(holder, 'file');
  return [...objectsIn(holder, 'files'), ...('id' in single ? [single] : [])];
}

function fileOf(path: string, name: string, file: Json): PastFile {
  const width = numberIn(file, 'original_w');
  const height = numberIn(file, 'original_h');
  const size = width > 0 && height > 0 ? { width, height } : {};
  return { path, name, mimeType: textIn(file, 'mimetype'), ...size };
}

/** Direct file URLs contain the export's secret token, so the user-facing URL is used instead. */
function linkTo(sign: string, name: string, url: string): PastText {
  const writer = new TextWriter();
  writer.write(`${sign} `);
  if (/^https?:\/\//.test(url)) writer.within({ type: 'link', url }, () => writer.write(name));
  else writer.write(name);
  return writer.result();
}

function inItalics(text: PastText = { body: '', entities: [] }): PastText {
  const whole = { type: 'italic', offset: 0, length: text.body.length };
  return text.body === '' ? text : { ...text, entities: [whole, ...text.entities] };
}
