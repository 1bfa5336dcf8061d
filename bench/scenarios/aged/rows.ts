/** The operations that `aged` measures, in order. Reads come first, and the rows that destroy data come last. */
import { randomUUID } from 'node:crypto';
import {
  applyRetention,
  erase,
  listGroups,
  measureDelivery,
  openChannel,
  openGroup,
  restore,
  resume,
  search,
  sendText,
  syncChannel,
  writeOutput,
  type Workspace,
} from './actions.ts';
import { createChannel, FORMATTED_TEXT } from './dataset.ts';
import { HISTORY_MS, PRIVATE_CHANNEL, WORDS } from './history.ts';

type Rows = Readonly<Record<string, (w: Workspace) => Promise<unknown>>>;

const { common, rare, phrase } = WORDS;
/** The root in #long-thread follows the channel's first row and 99 messages. */
const LONG_THREAD_ROOT = 101;

const getMiddleMs = (w: Workspace): string => String(w.createdMs - HISTORY_MS / 2);
const general = (w: Workspace): string => `conversations/${w.channels.general}`;

// biome-ignore format: one line per row
const READS: Rows = {
  'SDK: first sync, heavy user': (w) => w.connect('heavy'),
  'SDK: first sync, ordinary user': (w) => w.connect('ordinary'),
  'SDK: resume, heavy user': (w) => resume(w, 'heavy', 0),
  'SDK: open #general': (w) => openChannel(w, 'ordinary', w.channels.general),
  'SDK: sync #general, nothing changed': (w) => syncChannel(w, w.channels.general),
  'SDK: open a channel after a long thread': (w) => openChannel(w, 'reader', w.channels.longThread),
  'SDK: open that channel without the thread': (w) => openChannel(w, 'reader', w.channels.noThread),
  'Search: common word': (w) => search(w, 'heavy', { query: common }),
  'Search: common word before a date': (w) => search(w, 'heavy', { query: common, untilTimeMs: getMiddleMs(w) }),
  'Search: rare word': (w) => search(w, 'heavy', { query: rare }),
  'Search: by sender': (w) => search(w, 'heavy', { senderUserId: w.users.author.userId }),
  'Search: files': (w) => search(w, 'heavy', { kind: 'file' }),
  'Search: best matches': (w) => search(w, 'heavy', { query: common, order: 'best' }),
  'Search: phrase without a match': (w) => search(w, 'heavy', { query: phrase }),
  'Search: that phrase, ordinary user': (w) => search(w, 'ordinary', { query: phrase }),
  'Search: one channel': (w) => search(w, 'ordinary', { query: common, conversationId: w.channels.general }),
  'Search: unjoined channels': (w) => search(w, 'ordinary', { query: common, includeChannels: 'true' }),
  'REST: conversation list': (w) => w.rest('heavy', 'conversations'),
  'REST: account summary': (w) => w.rest('heavy', 'account-summary'),
  'REST: newest page': (w) => w.rest('ordinary', `${general(w)}/messages`),
  'REST: jump to a message': (w) => w.rest('ordinary', `${general(w)}/messages?around=${w.size.general / 2}`),
  'REST: jump to a date': (w) => w.rest('ordinary', `${general(w)}/messages?atTimeMs=${getMiddleMs(w)}`),
  'REST: page of formatted messages': (w) => w.rest('reader', `conversations/${w.channels.formatted}/messages`),
  'REST: page after reaction changes': (w) => w.rest('reader', `conversations/${w.channels.reactions}/messages`),
  'REST: open a long thread': (w) => w.rest('reader', `conversations/${w.channels.longThread}/threads/${LONG_THREAD_ROOT}`),
  'REST: Threads': (w) => w.rest('heavy', 'threads'),
  'REST: Activity': (w) => w.rest('heavy', 'activity'),
  'REST: channel details': (w) => w.rest('ordinary', general(w)),
  'REST: receipts of a message': readReceipts,
  'REST: page of members': (w) => w.rest('ordinary', `${general(w)}/members`),
  'REST: members by name': (w) => w.rest('ordinary', `${general(w)}/members:search?query=ordinary`),
  'REST: users by name': (w) => w.rest('ordinary', 'users?query=heavy'),
  'REST: channel browser': (w) => w.rest('ordinary', 'channels?pageSize=30'),
  'REST: channels by name': (w) => w.rest('ordinary', 'channels?query=general'),
  'REST: channel preview': (w) => w.rest('reader', `channels/${w.channels.small}`),
  'Backend: page of messages': (w) => w.backend(`conversations/parley:${w.channels.general}/messages`),
  'Backend: page of members': (w) => w.backend(`conversations/parley:${w.channels.general}/members`),
  'Backend: unread counts': (w) => w.backend(`users/parley:${w.users.heavy.userId}/unread`),
  'Backend: query conversations': (w) => w.backend('POST conversations:query', { custom: { open: true }, pageSize: 10 }),
  'Backend: search a channel': (w) => w.backend('POST messages:search', { query: common, conversation: `parley:${w.channels.general}` }),
  'Console: status': (w) => w.admin('GetStatus'),
  'Console: health': (w) => w.admin('CheckHealth'),
  'Console: usage': (w) => w.admin('GetUsage'),
  'Console: page of users': (w) => w.admin('ListUsers', { limit: 50, sortByName: true }),
  'Console: find a user': (w) => w.admin('ListUsers', { search: 'heavy' }),
  'Console: open a user': (w) => w.admin('GetUser', { user: 'heavy' }),
  'Console: page of channels': (w) => listGroups(w, ''),
  'Console: find a channel': (w) => listGroups(w, PRIVATE_CHANNEL),
  'Console: open #general': (w) => openGroup(w, w.channels.general),
  'Console: audit log': (w) => w.admin('ListAudit', { limit: 50 }),
};

// biome-ignore format: one line per row
const WRITES: Rows = {
  'REST: send to #general': (w) => sendText(w, w.channels.general),
  'REST: reply in a long thread': (w) => sendText(w, w.channels.longThread, { threadRoot: LONG_THREAD_ROOT }),
  'REST: send a formatted message': (w) => sendText(w, w.channels.formatted, { text: FORMATTED_TEXT }),
  'REST: react in #general': (w) => changeMessage(w, 'PUT', `/reactions/${encodeURIComponent('👍')}`),
  'REST: edit in #general': (w) => changeMessage(w, 'PATCH', '', { message: { text: { body: 'long '.repeat(1600) } } }),
  'REST: delete in #general': (w) => changeMessage(w, 'DELETE', ''),
  'REST: create a channel': (w) => createChannel(w, randomUUID()),
  'REST: leave and join #general': async (w) => {
    await w.rest('reader', `DELETE ${general(w)}/members/${w.users.reader.userId}`);
    await w.rest('reader', `POST channels/${w.channels.general}:join`, {});
  },
  'Backend: send to #general': (w) => w.backend('POST messages', { conversation: `parley:${w.channels.general}`, text: 'Deployed', idempotencyKey: randomUUID() }),
  'SDK: catch up on 20 messages in #general': (w) => resume(w, 'ordinary', 20),
};

// biome-ignore format: one line per row
const JOBS: Rows = {
  'SDK: delivery': (w) => measureDelivery(w, false),
  'SDK: delivery during the phrase search': (w) => measureDelivery(w, true),
  'CLI: status': (w) => w.cli(['status']),
  // A server without backups fails one check.
  'CLI: doctor': (w) => w.cli(['doctor'], [0, 1]),
  'CLI: export a user': (w) => writeOutput(w, ['export', '--user', 'ordinary', '--output'], 'user.zip'),
  'CLI: export everything': (w) => writeOutput(w, ['export', '--everything', '--output'], 'all.zip'),
  'CLI: first backup': (w) => writeOutput(w, ['backup', 'to'], 'backups'),
  'CLI: erase an ordinary user': (w) => erase(w, 'leaver'),
  'CLI: retention of the oldest tenth': applyRetention,
  'CLI: start': start,
  'CLI: restore': restore,
};

/** A job runs once, and its cost includes the background work that follows. */
export const ROWS: readonly { name: string; run: Rows[string]; isJob: boolean }[] = Object.entries({
  ...READS,
  ...WRITES,
  ...JOBS,
}).map(([name, run]) => ({ name, run, isJob: name in JOBS }));

async function readReceipts(w: Workspace): Promise<void> {
  const { messages } = await w.rest<{ messages: [{ sequence: number }] }>(
    'ordinary',
    `${general(w)}/messages?limit=1`,
  );
  w.meter.reset();
  await w.rest('ordinary', `${general(w)}/messages/${messages[0].sequence}/receipts`);
}

/** The stop is not measured, because the CPU time of an exited PostgreSQL can vanish from the total. */
async function start(w: Workspace): Promise<void> {
  await w.server.shutDown();
  w.meter.reset();
  await w.server.restart('SIGTERM');
}

async function changeMessage(
  w: Workspace,
  method: string,
  suffix: string,
  body?: object,
): Promise<void> {
  const sequence = await sendText(w, w.channels.general);
  w.meter.reset();
  await w.rest('author', `${method} ${general(w)}/messages/${sequence}${suffix}`, body);
}
