/** The `answers` scenario: an application streams many answers at once, while other users send messages. */
import { setTimeout as sleep } from 'node:timers/promises';
import { createUsers, mapParallel, type Account } from '../../tests/harness/users/accounts.ts';
import { createApplication, openAdmin, signInUsers, type Api } from '../load/applications.ts';
import { Histogram } from '../load/histogram.ts';
import { JsonClient } from '../load/json-client.ts';
import { getProcessTree, readCpuSeconds } from '../../tests/harness/machine.ts';
import type { BenchOptions, Report } from '../options.ts';
import { startPushService } from '../../tests/harness/peers/push-service.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

interface Chat {
  readonly key: string;
  readonly conversationId: string;
  readonly reader: JsonClient;
}

const TOKENS = 600;
const TOKENS_PER_SECOND = 30;
const TOKEN_LENGTH = 4;
const ANSWER = ''.padEnd(
  TOKENS * TOKEN_LENGTH,
  '## How to retry\n\nSend the **same key** again, and wait for `retryAfterMs` first.\n\n- A retry is safe.\n\n',
);
const MESSAGE = { message: { text: { body: 'Lunch at noon?' } } };
const OTHER_USERS = 10;
const SEND_INTERVAL_MS = 10;
const BASELINE_MS = 5000;
/** Long enough for each answer's push, and for any second push. */
const PUSH_WAIT_MS = 12_000;

export async function runAnswers(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const count = options.conversations;
  const backend = await createApplication(server, await openAdmin(server), 'agent');
  await backend('users/agent', {}, 'PUT');
  // Each conversation has one member who reads along and one who is offline.
  const users = await signInUsers(backend, 2 * count);
  const chats = await mapParallel(count, async (i): Promise<Chat> => {
    const key = `chat-${i}`;
    const members = ['agent', `user-${i}`, `user-${count + i}`].map((user) => ({ user }));
    const { conversationId } = await backend<Chat>(
      `conversations/${key}`,
      { name: key, members },
      'PUT',
    );
    const reader = await connect(server, users, i);
    await reader.request({ focus: { conversations: [conversationId] } });
    return { key, conversationId, reader };
  });
  const others = await createUsers(server.url, 'other', OTHER_USERS + 1);
  const senders = await mapParallel(OTHER_USERS, (i) => connect(server, others, i));
  const to = `direct:${others.at(-1)?.userId}`;
  const sendMsAlone = await measureSends(senders, to, sleep(BASELINE_MS));
  let pushes = 0;
  const stopPushes = await startPushService(server.url, users.slice(count), () => pushes++);

  for (const { reader } of chats) reader.receivedBytes = reader.pushes.length = 0;
  const pids = server.pid === undefined ? [] : getProcessTree(server.pid);
  const cpuBefore = readCpuSeconds(pids);
  const updates = new Histogram();
  const answers = chats.map(({ key }, i) =>
    sleep((1000 * i) / count).then(() => streamAnswer(backend, key, updates)),
  );
  const sendMs = await measureSends(senders, to, Promise.all(answers));
  const serverCpuSeconds = Number((readCpuSeconds(pids) - cpuBefore).toFixed(1));
  await sleep(PUSH_WAIT_MS);
  stopPushes();
  for (const client of [...senders, ...chats.map(({ reader }) => reader)]) client.close();
  return {
    ...summarizeReaders(chats),
    pushesPerAnswer: pushes / count,
    updatesPerAnswer: updates.total / count,
    updateMs: updates.summary(),
    sendMsAlone,
    sendMs,
    serverCpuSeconds,
  };
}

/** Uses JSON, which is the larger format. */
function connect(
  { webSocketUrls }: ServerUnderLoad,
  users: readonly Account[],
  i: number,
): Promise<JsonClient> {
  const client = new JsonClient(webSocketUrls[i % webSocketUrls.length] ?? '');
  return client.open({ token: users[i]?.accessToken, features: ['previews'] });
}

async function streamAnswer(backend: Api, conversation: string, updates: Histogram): Promise<void> {
  const target = { conversation, sender: 'agent', idempotencyKey: 'answer' };
  const startMs = performance.now();
  for (let tokens = 0; tokens < TOKENS; ) {
    const markdown = ANSWER.slice(0, tokens * TOKEN_LENGTH);
    const sentMs = performance.now();
    const { intervalMs } = await backend<{ intervalMs: number }>('typing', { ...target, markdown });
    updates.add((performance.now() - sentMs) * 1000);
    await sleep(intervalMs);
    tokens = Math.floor(((performance.now() - startMs) * TOKENS_PER_SECOND) / 1000);
  }
  await backend('messages', { ...target, markdown: ANSWER });
}

/** Sends without waiting for earlier commits, until `work` ends. */
async function measureSends(
  senders: readonly JsonClient[],
  to: string,
  work: Promise<unknown>,
): Promise<Report> {
  const latencies = new Histogram();
  const sends: Promise<void>[] = [];
  const send = async (): Promise<void> => {
    const startMs = performance.now();
    const reply = await senders[sends.length % senders.length]?.request({
      send: { to, body: MESSAGE },
    });
    if (reply?.commit !== undefined) latencies.add((performance.now() - startMs) * 1000);
  };
  const timer = setInterval(() => sends.push(send()), SEND_INTERVAL_MS);
  await work.finally(() => clearInterval(timer));
  await Promise.all(sends);
  return {
    ...latencies.summary(),
    sends: sends.length,
    failedSends: sends.length - latencies.total,
  };
}

function summarizeReaders(chats: readonly Chat[]): Report {
  const rows = chats
    .flatMap(({ reader }) => reader.pushes)
    .flatMap((frame) => frame.rows?.items ?? [])
    .flatMap((item) => item.rows);
  const bytes = chats.map(({ reader }) => reader.receivedBytes);
  const previewed = chats.map(({ reader }) => {
    let text = '';
    for (const { typing } of reader.pushes)
      if (typing?.state === 'typing' && typing.preview !== undefined)
        text = text.slice(0, typing.preview.offset) + typing.preview.markdown;
    return ANSWER.startsWith(text) ? text.length : 0;
  });
  return {
    rowsPerAnswer: rows.length / chats.length,
    readerBytesMax: Math.max(...bytes),
    previewedPercentMin: Math.floor((100 * Math.min(...previewed)) / ANSWER.length),
  };
}
