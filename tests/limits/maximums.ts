/** The documented maximums of a message and of the server-side API, with the calls that reach and exceed each. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { CONTENT_RULES } from '../../api/validation/content-rules.ts';
import * as limits from '../../api/validation/limits.ts';
import { PINS_MAX } from '../../core/portable/limits.ts';
import { REACTION_KINDS_MAX } from '../../broker/conversation/reactions.ts';
import { DEFAULT_SETTINGS } from '../../broker/conversation/shard-settings.ts';
import { THREAD_REPLIES_MAX } from '../../broker/conversation/thread-state.ts';
import { CUSTOM_BYTES_MAX } from '../../core/rules/custom-data.ts';
import {
  BACKEND_FILE_BYTES_MAX,
  BATCH_ITEMS_MAX,
  KEY_LENGTH_MAX,
  PROFILE_TEXT_MAX,
} from '../../core/rules/field-limits.ts';
import { getFieldRule } from '../../api/validation/request-rules.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { DEPTH_MAX } from '../../proto/struct.ts';
import {
  type Call,
  createGroup,
  createPaddedBatch,
  type Measure,
  readContents,
  REQUEST_BYTES_MAX,
} from './backend-sweeps.ts';
import {
  assertSameContents,
  createBytes,
  createContent,
  createList,
  createText,
} from './sized-input.ts';

type Maximum<Use> = readonly [name: string, max: number, use: Use];

const { Poll, TextMessage, ButtonRow } = CONTENT_RULES;
const text = { body: 'text' };
/** One code point takes four bytes and two UTF-16 units, so a limit in the wrong unit fails. */
const createEmoji = (count: number): string => '🙂'.repeat(count);
const createData = (bytes: number): string => createBytes(bytes).toString('base64');
const createCustom = (bytes: number): object => ({ a: createText(bytes - '{"a":""}'.length) });
const nest = (levels: number): object => ({ a: levels === 1 ? 1 : nest(levels - 1) });
const createButtons = (rows: number, columns: number): object => ({
  text,
  buttons: createList(rows, (row) => ({
    buttons: createList(columns, (column) => ({ id: `${row}-${column}`, label: 'OK' })),
  })),
});
const createPoll = (question: string, options: string[]): object => ({
  text: { body: [question, ...options].join('\n') },
  poll: { question, options },
});
const requireMax = (max: number | undefined): number =>
  max ?? assert.fail('the rule has no maximum');
const send = (call: Call, conversation: string, message: object): Promise<unknown> =>
  call('sendMessage', { conversation, body: { message } });

/** Each function returns a message that any user can send. */
// biome-ignore format: one row per line
export const MESSAGE_MAXIMUMS: readonly Maximum<(size: number) => object>[] = [
  ['text', limits.BODY_CODE_POINTS_MAX, (n) => ({ text: { body: createEmoji(n) } })],
  ['content', limits.CONTENT_BYTES_MAX, (n) => createContent(n).message],
  ['custom.data', limits.CUSTOM_BYTES_MAX, (n) => ({ fallback: 'a', custom: { schema: 'org.example/1', data: createData(n) } })],
  ['fallback', limits.FALLBACK_CODE_POINTS_MAX, (n) => ({ fallback: createEmoji(n), custom: { schema: 'org.example/1' } })],
  ['poll question', requireMax(Poll['question']?.maxText), (n) => createPoll(createEmoji(n), ['a', 'b'])],
  ['poll options', requireMax(Poll['options']?.maxItems), (n) => createPoll('a', createList(n, String))],
  ['poll option', requireMax(Poll['options']?.maxText), (n) => createPoll('a', ['a', createEmoji(n)])],
];

type CallMaximum = Maximum<(call: Call, size: number, key: string) => Promise<unknown>>;

// biome-ignore format: one row per line
const FIELD_MAXIMUMS: readonly CallMaximum[] = [
  ...MESSAGE_MAXIMUMS.map(([name, max, build]): CallMaximum => [name, max, (call, n, key) => send(call, key, build(n))]),
  ['rows of buttons', requireMax(TextMessage['buttons']?.maxItems), (call, n, key) => send(call, key, createButtons(n, 1))],
  ['buttons in a row', requireMax(ButtonRow['buttons']?.maxItems), (call, n, key) => send(call, key, createButtons(1, n))],
  ['attachments', limits.ATTACHMENTS_MAX, sendAttachments],
  ['mentions', limits.MENTIONS_MAX, sendMentions],
  ['idempotency key', KEY_LENGTH_MAX, (call, n, conversation) => call('sendMessage', { conversation, text: 'a', idempotencyKey: createEmoji(n) })],
  ['user ID', KEY_LENGTH_MAX, (call, n) => call('upsertUser', { id: createEmoji(n) })],
  ['user name', PROFILE_TEXT_MAX, (call, n, id) => call('upsertUser', { id, name: createEmoji(n) })],
  ['status text', PROFILE_TEXT_MAX, (call, n, id) => call('upsertUser', { id, statusText: createEmoji(n) })],
  ['custom data of a user', CUSTOM_BYTES_MAX, (call, n, id) => call('upsertUser', { id, custom: createCustom(n) })],
  ['patched data of a user', CUSTOM_BYTES_MAX, (call, n, id) => call('upsertUser', { id, customPatch: createCustom(n) })],
  ['levels of custom data', DEPTH_MAX, (call, n, id) => call('upsertUser', { id, custom: nest(n) })],
  ['device name', KEY_LENGTH_MAX, (call, n) => call('issueTokens', { user: '0', device: createEmoji(n) })],
  ['name in a user query', PROFILE_TEXT_MAX, (call, n) => call('listUsers', { name: '𠮷'.repeat(n) })],
  ['conversation key', KEY_LENGTH_MAX, (call, n) => call('upsertConversation', { key: createEmoji(n) })],
  ['group name', limits.NAME_CODE_POINTS_MAX, (call, n, key) => call('upsertConversation', { key, name: createEmoji(n) })],
  ['description', limits.DESCRIPTION_CODE_POINTS_MAX, (call, n, key) => call('upsertConversation', { key, description: createEmoji(n) })],
  ['topic', limits.TOPIC_CODE_POINTS_MAX, (call, n, key) => call('upsertConversation', { key, topic: createEmoji(n) })],
  ['custom data of a group', CUSTOM_BYTES_MAX, (call, n, key) => call('upsertConversation', { key, custom: createCustom(n) })],
  ['patched data of a group', CUSTOM_BYTES_MAX, (call, n, key) => call('upsertConversation', { key, customPatch: createCustom(n) })],
  ['members', DEFAULT_SETTINGS.membersMax, (call, n) => createGroup(call, n)],
  ['page of messages', limits.PAGE_MAX, (call, limit, conversation) => call('listMessages', { conversation, limit })],
  ['page of conversations', requireMax(getFieldRule('ServerListConversationsRequest', 'pageSize').maximum), (call, pageSize) => call('listConversations', { pageSize })],
  ['page of search hits', requireMax(getFieldRule('ServerSearchMessagesRequest', 'pageSize').maximum), (call, pageSize, conversation) => call('searchMessages', { conversation, query: 'text', pageSize })],
  ['upload', BACKEND_FILE_BYTES_MAX, (call, n) => call('uploadFile', { name: 'a.bin', data: createData(n) })],
  ['batch of user lookups', BATCH_ITEMS_MAX, (call, n) => call('batchGetUsers', { users: createList(n, String) })],
];

/** Each function returns the request. A row can depend on the rows before it. */
// biome-ignore format: one row per line
const BATCHES: Readonly<Record<string, (ids: string[], conversation: string) => object>> = {
  batchUpsertUsers: (ids) => ({ users: ids.map((id) => ({ id })) }),
  batchIssueTokens: (ids) => ({ requests: ids.map((user) => ({ user })) }),
  batchUpsertConversations: (ids) => ({ conversations: ids.map((key) => ({ key })) }),
  batchSendMessages: (ids) => ({ messages: ids.map((conversation) => ({ conversation, text: 'a' })) }),
  upsertMembers: (ids, conversation) => ({ conversation, members: ids.map((_, i) => ({ user: ids[i % DEFAULT_SETTINGS.membersMax] })) }),
  removeMembers: (users, conversation) => ({ conversation, users }),
  batchDeleteUsers: (users) => ({ users }),
};

/** Each function returns the content that adds one more item. The conversation has messages from `first` on. */
// biome-ignore format: one row per line
const QUOTAS: readonly Maximum<(index: number, first: number) => object>[] = [
  ['pins', PINS_MAX, (i, first) => ({ pin: { target: { sequence: first + i } } })],
  ['reactions', REACTION_KINDS_MAX, (i, sequence) => ({ reaction: { target: { sequence }, emoji: String.fromCodePoint(0x1f600 + i) } })],
  ['edits', DEFAULT_SETTINGS.editsMax, (i, sequence) => ({ edit: { target: { sequence }, message: { text: { body: `edit ${i}` } } } })],
  ['replies', THREAD_REPLIES_MAX, (_, threadRoot) => ({ message: { text, threadRoot } })],
];

export async function assertNamesLimit(attempt: Promise<unknown>, max: number): Promise<void> {
  const message = await attempt.then(() => 'no error', String);
  const limit = new RegExp(`\\b(${max}|${max / 1024} KiB|${max / 1024 ** 2} MiB)\\b`);
  assert.match(message, limit, `expected the limit ${max}, but got ${message}`);
  assert.doesNotMatch(message, /check that url/);
}

/** Checks every row before it fails, so that one run reports all of them. */
export async function checkRows<Row extends readonly [string, ...unknown[]]>(
  rows: readonly Row[],
  check: (row: Row) => Promise<void>,
): Promise<void> {
  const failures: string[] = [];
  for (const row of rows)
    await check(row).catch((error: unknown) => failures.push(`${row[0]}: ${String(error)}`));
  assert.ok(failures.length === 0, failures.join('\n'));
}

export async function checkFieldMaximums(call: Call): Promise<void> {
  const key = await createGroup(call);
  await checkRows(FIELD_MAXIMUMS, async ([, max, use]) => {
    await use(call, max, key);
    await assertNamesLimit(use(call, max + 1, key), max);
  });
}

/** A full batch takes seconds, so the callers take turns to send it. Each of them sends the batch that is too long. */
export async function checkBatchMaximums(calls: readonly Call[]): Promise<void> {
  const nextCall = takeTurns(calls);
  const conversation = await createGroup(nextCall());
  const ids = createList(BATCH_ITEMS_MAX + 1, () => randomUUID());
  await checkRows(Object.entries(BATCHES), async ([method, build]) => {
    const { results } = await nextCall()<{ results: unknown[] }>(
      method,
      build(ids.slice(1), conversation),
    );
    assert.equal(results.length, BATCH_ITEMS_MAX);
    for (const call of calls)
      await assertNamesLimit(call(method, build(ids, conversation)), BATCH_ITEMS_MAX);
  });
}

/** The callers fill each quota together, and then each of them exceeds it. */
export async function checkQuotas(calls: readonly Call[]): Promise<void> {
  const nextCall = takeTurns(calls);
  const conversation = await createGroup(nextCall());
  await nextCall()('upsertMembers', { conversation, members: [{ user: '0', role: 'owner' }] });
  const { head } = await nextCall()<{ head: unknown }>('getConversation', { conversation });
  const first = Number(head) + 1;
  const sendAll = (call: Call, bodies: readonly object[]): Promise<unknown> =>
    call('batchSendMessages', {
      messages: bodies.map((body) => ({ conversation, sender: '0', body })),
    });
  await sendAll(
    nextCall(),
    createList(PINS_MAX + 1, () => ({ message: { text } })),
  );
  await checkRows(QUOTAS, async ([, max, build]) => {
    const bodies = createList(max, (index) => build(index, first));
    while (bodies.length > 0) await sendAll(nextCall(), bodies.splice(0, BATCH_ITEMS_MAX));
    for (const call of calls) await assertNamesLimit(sendAll(call, [build(max, first)]), max);
  });
}

function takeTurns(calls: readonly Call[]): () => Call {
  let turn = TEST_SEED;
  return () => calls[turn++ % calls.length] ?? assert.fail();
}

async function sendAttachments(call: Call, count: number, key: string): Promise<unknown> {
  const { mediaId } = await call<{ mediaId: string }>('uploadFile', { data: createData(1) });
  return send(call, key, { attachments: createList(count, () => ({ mediaId })) });
}

function sendMentions(call: Call, count: number, key: string): Promise<unknown> {
  const entities = createList(count, (offset) => ({
    type: 'mention',
    offset,
    length: 1,
    userId: String(offset),
  }));
  return send(call, key, { text: { body: '@'.repeat(count), entities } });
}

export async function checkRequestMaximum(call: Call, measure: Measure): Promise<void> {
  const conversation = await createGroup(call);
  const sendBytes = (size: number): Promise<unknown> =>
    call('batchSendMessages', createPaddedBatch(size, conversation, measure));
  await assert.rejects(sendBytes(REQUEST_BYTES_MAX), /BATCH_FAILED/);
  // The server responds to the second request while the client is still sending it.
  for (const size of [REQUEST_BYTES_MAX + 1, 2 * REQUEST_BYTES_MAX])
    await assertNamesLimit(sendBytes(size), REQUEST_BYTES_MAX);
  assertSameContents(await readContents(call, conversation), [
    { message: { text: { body: 'last' } } },
  ]);
}
