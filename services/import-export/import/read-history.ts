/** Parses an export from any supported application into users, conversations and a spool of messages. */
import { isDeepStrictEqual } from 'node:util';
import { readLines } from '../../../platform/system/file-text.ts';
import { ParleyError } from '../../../core/errors.ts';
import { getRetentionMs } from '../../../core/rules/retention.ts';
import type { Archive } from '../formats/archive.ts';
import {
  countItems,
  type MissingMessageChoice,
  type SkipInfo,
  type SourceConversation,
  type SourceEmoji,
  type SourceFile,
  type SourceItem,
  type SourceMember,
  type SourceMessage,
  type SourceUser,
  type SourceUserGroup,
  type HistorySink,
} from '../contract.ts';
import { getDepth, findHistoryFiles, readFirstLineType } from '../formats/history-files.ts';
import type { ImportReport } from './import-report.ts';
import { readMattermost } from '../formats/mattermost.ts';
import { ExportPeriod } from './merge/export-period.ts';
import type { StoredHistory } from './merge/stored-history.ts';
import { readNativeLines } from '../formats/native-format.ts';
import { rejectPackedFiles } from '../formats/packed-files.ts';
import { parseReminder, References } from '../formats/references.ts';
import { deriveConversationTag, TIME_US_MAX } from '../row-names.ts';
import { hasSlackLists, hasSlackUsers, isSlack, readSlack } from '../formats/slack.ts';
import { Spool } from './spool.ts';
import { UnusedFiles } from '../formats/unused-files.ts';

export const HISTORY_KINDS = ['slack', 'mattermost', 'parley'] as const;
export type HistoryKind = (typeof HISTORY_KINDS)[number];

export const OLDER_EXPORT_CHOICES = ['apply', 'keep'] as const;
type OlderExport = (typeof OLDER_EXPORT_CHOICES)[number];

const PARLEY_TYPES =
  /^(history|emoji|user_data|user_group|scheduled|(application_)?(person|conversation|message))$/;
const MATTERMOST_TYPES = /^(version|team|channel|user|post|direct_channel|direct_post)$/;

const SAMPLE_LINKS_MAX = 5;
/** Limits the memory that made-up reactions can use. */
const REACTION_EMOJI_MAX = 10_000;

export interface ContentChoices {
  readonly olderExport?: OlderExport | undefined;
  readonly missingMessages?: MissingMessageChoice | undefined;
}

interface ExistingGroup {
  readonly conversationId: string;
  readonly creatorUserId: string;
  /** The prefix of its rows' names. */
  readonly tag: Uint8Array;
  /** True if the key now names a different channel. */
  readonly isAnother: boolean;
}

export class ParsedHistory implements HistorySink {
  readonly people: Map<string, SourceUser> = new Map();
  readonly conversations: Map<string, SourceConversation> = new Map();
  readonly spool: Spool = new Spool();
  readonly userGroups: SourceUserGroup[] = [];
  readonly items: SourceItem[] = [];
  readonly references: References = new References();
  readonly customEmoji: Map<string, SourceEmoji> = new Map();
  /** The custom emoji that reactions use, as `:name:`. */
  readonly reactionEmoji: Set<string> = new Set();
  /** The download URLs of the first linked files. */
  readonly sampleLinks: string[] = [];
  /** The groups that an earlier import created, by key. This and the next fields come from access/narrow-access.ts. */
  readonly existingGroups: Map<string, ExistingGroup> = new Map();
  /** The ID of each renamed channel's group, by key. */
  readonly renamedChannels: Map<string, string> = new Map();
  /** The keys under which channels are created whose own keys lead to the group of a renamed channel. */
  readonly replacedKeys: Map<string, string> = new Map();
  /** The keys of the groups whose name, topic, description or archive state this import changes. */
  readonly updatedGroups: Set<string> = new Set();
  /** The keys of the groups that stay active although the export archives them. */
  readonly unarchivedGroups: Set<string> = new Set();
  /** The IDs of the channels that give up their names, and the lowercase names that channels take. */
  readonly releasedChannels: Set<string> = new Set();
  readonly claimedNames: Set<string> = new Set();
  /** The existing accounts that the import uses, by key. */
  readonly existingUserIds: Map<string, string> = new Map();
  readonly erasedUserIds: Set<string> = new Set();
  /** True if an earlier import stored a message that is newer than the whole export. */
  isOlder = false;
  /** The operator's choice for such an export. */
  olderExport: OlderExport | undefined;
  /** The operator's choice for the stored messages that the export lacks, if they may still exist in the source. */
  missingMessages: MissingMessageChoice | undefined;
  readonly period: ExportPeriod = new ExportPeriod();
  /** True if part of the export was unreadable, so that an omission may be an accident. */
  isDamaged = false;
  /** True if the export may omit any message, because it is not the export of a whole server or workspace. */
  mayBePartial = false;
  /** The server's `PARLEY_HISTORY_MS`. */
  historyMs = 0;
  isSlack = false;
  /** True if the keys of users and channels are names, which the source lets others reuse. */
  hasNamesAsKeys = false;
  /** The time of the newest message, or 0. */
  newestTimeMs = 0;
  /** The server that wrote the export, if it was a Parley server. */
  fromServer = '';
  readonly report: ImportReport;
  readonly #reactors = new Set<string>();
  readonly #unused: UnusedFiles | undefined;
  readonly #startMs = Date.now();
  /** The latest time that the export mentions. */
  #latestMs = 0;

  constructor(report: ImportReport, unused?: UnusedFiles) {
    this.#unused = unused;
    this.report = report;
  }

  person(user: SourceUser): void {
    const earlier = this.people.get(user.key);
    if (earlier !== undefined) {
      const what = 'users with the id of a different user (the first description is used)';
      if (!isDeepStrictEqual(earlier, user))
        this.reportSkipped(what, user.key, { isExpected: true });
      return;
    }
    this.people.set(user.key, user);
    this.#unused?.markUsed(user.photo?.path);
    this.report.addRead({ people: 1 });
    if (user.photo?.link !== undefined) this.report.linked.photos.found++;
  }

  conversation(conversation: SourceConversation): void {
    const earlier = this.conversations.get(conversation.key);
    if (earlier === undefined) this.report.addRead({ conversations: 1 });
    else if (!isDeepStrictEqual(earlier, conversation)) {
      const what =
        'conversations with the id of a different one (merged, with the members of the last one)';
      this.reportSkipped(what, conversation.key, { isExpected: true });
    }
    this.conversations.set(conversation.key, conversation);
    this.noteTime(conversation.timeMs);
  }

  noteTime(timeMs: number): void {
    if (timeMs > this.#latestMs && timeMs <= TIME_US_MAX / 1000) this.#latestMs = timeMs;
  }

  noteSkipped(conversation: string, timeUs: number): void {
    if (timeUs > 0 && timeUs <= TIME_US_MAX) this.period.addSkipped(conversation, timeUs);
  }

  message(conversation: string, message: SourceMessage): void {
    if (message.timeUs > TIME_US_MAX)
      return this.reportSkipped('messages with a time after 2040', message.where, {
        kind: 'messages',
      });
    this.spool.add(conversation, message);
    const { timeUs, isPinned, isTombstone = false, isDeleted = false } = message;
    this.period.add(conversation, timeUs, isPinned || isTombstone || isDeleted);
    this.newestTimeMs = Math.max(this.newestTimeMs, Math.floor(message.timeUs / 1000));
    this.noteTime(message.editTimeMs);
    for (const file of message.files) if (file.link === undefined) this.#markUsed(file);
    this.references.add(parseReminder(message));
    this.report.addRead(countItems(message));
    for (const { emoji, people: users } of message.reactions) {
      for (const user of users) if (user !== '') this.#reactors.add(user);
      if (emoji.startsWith(':') && this.reactionEmoji.size < REACTION_EMOJI_MAX)
        this.reactionEmoji.add(emoji);
    }
    for (const link of message.files.flatMap((file) => file.link ?? [])) {
      this.report.linked.files.found++;
      this.report.linkedBytes += link.sizeBytes ?? 0;
      if (this.sampleLinks.length < SAMPLE_LINKS_MAX) this.sampleLinks.push(link.url);
    }
  }

  /** The first emoji with a name is kept. */
  emoji(emoji: SourceEmoji): void {
    if (this.customEmoji.has(emoji.name)) return;
    this.customEmoji.set(emoji.name, emoji);
    this.#unused?.markUsed(emoji.path);
    if (emoji.url !== undefined) this.report.linked.emoji.found++;
  }

  userGroup(group: SourceUserGroup): void {
    this.userGroups.push(group);
  }

  item(item: SourceItem): void {
    this.items.push(item);
    if (item.type !== 'emoji') this.references.add(item.about);
    if (item.type === 'scheduled')
      for (const file of item.content?.files ?? []) this.#markUsed(file);
  }

  #markUsed({ path, thumbnail }: SourceFile): void {
    this.#unused?.markUsed(path);
    if (thumbnail !== undefined) this.#unused?.markUsed(thumbnail);
  }

  server(id: string): void {
    this.fromServer ||= id;
  }

  /** Called by the format readers to record skipped items. Skipped items are also counted as read. */
  reportSkipped(what: string, where: string, loss: SkipInfo = {}): void {
    if (loss.kind !== undefined) this.report.addRead({ [loss.kind]: loss.count ?? 1 });
    this.report.note(what, where, loss);
  }

  /**
   * Adds the conversations and users that the export references but does not define. If `listsUsers` is true, the
   * source lists all of its users, so any unlisted member must be external or deleted and is not given an active
   * account.
   */
  complete({ listsUsers = false }: { readonly listsUsers?: boolean } = {}): void {
    const isGone = listsUsers || this.fromServer !== '';
    for (const conversation of this.conversations.values()) {
      for (const { person: user } of conversation.members ?? []) {
        const what =
          'members that the export does not describe (their id becomes an active account)';
        if (!isGone && !this.people.has(user)) this.reportSkipped(what, user, { isExpected: true });
        this.#ensureUser(user, { isGone });
      }
      if (this.fromServer !== '' && conversation.kind === 'group')
        this.#completeExported(conversation);
    }
    for (const key of this.spool.conversations) {
      if (!this.conversations.has(key)) {
        const what = 'conversations that the export does not describe (imported without members)';
        this.reportSkipped(what, key, { isExpected: true });
        const unknown = { description: '', members: [], creator: '', timeMs: 0 };
        this.conversation({ key, kind: 'group', name: key, isClosed: false, ...unknown });
      }
      // A sender who is not a member of any conversation may have left long ago.
      for (const sender of this.spool.getSenders(key)) this.#ensureUser(sender, { isGone: true });
    }
    for (const user of this.#reactors) this.#ensureUser(user, { isGone: true });
  }

  /**
   * Uses the oldest time in the export for conversations that have neither messages nor a creation time. Use this only
   * for exports of a whole workspace, because a later import cannot add messages that predate their conversation.
   */
  dateEmptyConversations(): void {
    const all = [...this.conversations.values()];
    const oldestMs = all
      .flatMap(({ key, timeMs }) => [timeMs, this.spool.getFirstTimeUs(key) / 1000])
      .reduce((oldest, time) => (time > 0 ? Math.min(oldest, time) : oldest), Infinity);
    for (const each of all)
      if (each.timeMs <= 0 && this.spool.getCount(each.key) === 0 && oldestMs < Infinity)
        this.conversations.set(each.key, { ...each, timeMs: oldestMs });
  }

  /** Returns the people whom an import makes members. Deactivated users stay only in DMs and in groups without others. */
  listMembers(conversation: SourceConversation, addAuthors = false): readonly SourceMember[] {
    const { key, kind, members, isGroupDm } = conversation;
    const listed =
      members !== undefined && (members.length > 0 || !addAuthors)
        ? members
        : [...this.spool.getSenders(key)]
            .filter((person) => this.people.get(person)?.isGuest !== true)
            .map((person): SourceMember => ({ person, role: 'member' }));
    const present = listed.filter(({ person }) => this.people.get(person)?.isGone !== true);
    return kind === 'direct' || isGroupDm === true || present.length === 0 ? listed : present;
  }

  /** Whether the export counts as older than a message with this time. */
  predates(timeMs: number): boolean {
    if (this.olderExport === 'apply') return false;
    return this.newestTimeMs > 0 && Math.max(this.newestTimeMs, this.#latestMs) < timeMs;
  }

  /** Whether the export is older than what an earlier import stored, in this conversation or in any group. */
  isOlderThan({ newestTimeUs }: StoredHistory): boolean {
    return this.isOlder || this.predates(Math.floor(newestTimeUs / 1000));
  }

  /** The export has every message up to this time. A Slack export's date range does not limit its other dates. */
  get endTimeUs(): number {
    return Math.max(this.period.endUs, this.isSlack ? 0 : this.#latestMs * 1000);
  }

  /** Applies the operator's choices. Keeping the stored content instead of an older export's includes its messages. */
  choose({ olderExport, missingMessages }: ContentChoices): void {
    this.olderExport = olderExport;
    this.missingMessages = missingMessages ?? (olderExport === 'keep' ? 'keep' : undefined);
  }

  /** The export may only seem older, so a change that it does not make is an error unless the operator expects that. */
  get olderDifference(): SkipInfo {
    return { isListed: true, isExpected: this.olderExport === 'keep' };
  }

  /** Returns the key from which a new group's ID derives. */
  getGroupKey(key: string): string {
    return this.replacedKeys.get(key) ?? key;
  }

  getTag(source: string, key: string): Uint8Array {
    return (
      this.existingGroups.get(key)?.tag ?? deriveConversationTag(source, this.getGroupKey(key))
    );
  }

  /** Returns a test for the messages that the server would delete, or would have deleted if it had stored them. */
  createExpiryCheck(key: string, stored?: StoredHistory): (message: SourceMessage) => boolean {
    const { settings } = this.conversations.get(key) ?? {};
    const isNew = stored === undefined || (stored.isEmpty && stored.conversation.keepMs === 0);
    const { keepMs = 0, keptByOperator = false } = (isNew ? settings : stored.conversation) ?? {};
    const keptMs = getRetentionMs({ keepMs, byOperator: keptByOperator }, this.historyMs);
    const nowMs = this.#startMs;
    const throughUs = Math.max(
      keptMs > 0 ? (nowMs - keptMs) * 1000 : 0,
      stored?.trimmedTimeUs ?? 0,
    );
    return ({ timeUs, expireAfterMs }) =>
      timeUs < throughUs || (expireAfterMs > 0 && timeUs / 1000 + expireAfterMs <= nowMs);
  }

  /** A server's export omits the member list if it is empty, and version 0.2.0 did not write settings. */
  #completeExported(group: SourceConversation): void {
    this.conversations.set(group.key, { ...group, members: group.members ?? [] });
    const what = 'groups exported without settings (all members can read all history and post)';
    if (group.settings === undefined) this.reportSkipped(what, group.name, { isExpected: true });
  }

  #ensureUser(key: string, { isGone }: Pick<SourceUser, 'isGone'>): void {
    if (this.people.has(key)) return;
    this.person({
      key,
      username: key,
      displayName: key,
      isBot: false,
      isGone,
      ...(isGone && { isUndescribed: true }),
    });
  }
}

/** Rejects with BAD_FIELD if the archive is not a known export format. */
export async function readHistory(
  archive: Archive,
  given: HistoryKind | undefined,
  report: ImportReport,
): Promise<{ readonly kind: HistoryKind; readonly history: ParsedHistory }> {
  if ([...archive.files.values()].every((bytes) => bytes === 0))
    throw new ParleyError('BAD_FIELD', 'the export is empty: create or download it again');
  if (archive.files.size === 1) await rejectPackedFiles(archive);
  const found = given === 'slack' ? [] : await findHistoryFiles(archive);
  const kind = given ?? (await detectKind(archive, found));
  const lines = kind === 'mattermost' ? withoutDataFolder(found) : found;
  const unused = new UnusedFiles(archive);
  const history = new ParsedHistory(report, unused);
  history.isSlack = kind === 'slack';
  history.hasNamesAsKeys = kind === 'mattermost';
  try {
    if (kind === 'slack') await readSlack(unused.archive, history);
    else if (lines.length === 0)
      throw new ParleyError(
        'BAD_FIELD',
        `it contains no .jsonl file, which ${kind} exports require`,
      );
    for (const path of kind === 'slack' ? [] : lines) {
      const read = readLines(await unused.archive.open(path), path);
      if (kind === 'mattermost') await readMattermost(read, { archive, path }, history);
      else await readNativeLines(read, path, history);
    }
    await unused.report(history);
    history.complete({
      listsUsers: kind === 'mattermost' || (kind === 'slack' && hasSlackUsers(archive)),
    });
    if (kind !== 'parley') history.dateEmptyConversations();
    history.isDamaged = !report.isComplete;
    history.mayBePartial =
      kind === 'parley' && (history.fromServer === '' || archive.files.has('account.json'));
    return { kind, history };
  } catch (thrown) {
    history.spool.close();
    throw thrown;
  }
}

/** Mattermost stores attachments in `data/` next to its history file, including some that no post references. */
function withoutDataFolder(paths: readonly string[]): readonly string[] {
  const [first = ''] = paths;
  const folder = `${first.slice(0, first.lastIndexOf('/') + 1)}data/`;
  return paths.filter((path) => !path.startsWith(folder));
}

async function detectKind(archive: Archive, lines: readonly string[]): Promise<HistoryKind> {
  // Attachments are stored in subfolders, so only top-level files determine the format.
  const top = hasSlackLists(archive) ? 0 : getDepth(lines[0] ?? '');
  for (const path of lines.filter((each) => getDepth(each) === top)) {
    const type = await readFirstLineType(archive, path);
    if (MATTERMOST_TYPES.test(type)) return 'mattermost';
    if (PARLEY_TYPES.test(type)) return 'parley';
  }
  if (isSlack(archive)) return 'slack';
  await rejectPackedFiles(archive);
  throw new ParleyError(
    'BAD_FIELD',
    `this is not a Slack, Mattermost or Parley export. History files need one JSON object per line: convert a JSON array with jq -c '.[]'. See docs/administer/import.md, or name the format with --from`,
    { rule: 'unknown-format' },
  );
}
