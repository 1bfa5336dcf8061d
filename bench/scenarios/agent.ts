/** The `agent` scenario: one process of the guide's agent answers many users at once, beside a long and a rejected answer. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { call, mapParallel, type Account } from '../../tests/harness/users/accounts.ts';
import { createApi, openAdmin, signInUsers, type Api } from '../load/applications.ts';
import { Histogram } from '../load/histogram.ts';
import { JsonClient } from '../load/json-client.ts';
import { getProcessTree, readCpuSeconds } from '../../tests/harness/machine.ts';
import type { BenchOptions, Report } from '../options.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const EXAMPLE = fileURLToPath(new URL('../../docs/examples/agent.mjs', import.meta.url));
const TOKENS_PER_SECOND = 30;
const ANSWER_MS = 10_000;
/** Shorter than an answer, so that all users' answers overlap. */
const RAMP_MS = 5000;
const SLOW_MODE_MS = 600_000;
const REJECTED_INTERVAL_MS = 5000;
const DEADLINE_MS = 60_000;

/** Sends its first token at once. A question has the form `@Agent CHAT DURATION_MS`. */
class MockModel {
  readonly calls = new Map<string, number>();
  openMax = 0;
  #open = 0;
  readonly server = createServer((request, response) => {
    this.#answer(request, response).catch(() => response.destroy());
  });

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { messages } = (await json(request)) as { messages: { content: string }[] };
    const [, chat = '', durationMs] = messages[0]?.content.split(' ') ?? [];
    this.calls.set(chat, (this.calls.get(chat) ?? 0) + 1);
    this.openMax = Math.max(this.openMax, ++this.#open);
    const write = (choice: object) =>
      response.write(`data: ${JSON.stringify({ choices: [choice] })}\n\n`);
    response.setHeader('content-type', 'text/event-stream');
    const endMs = performance.now() + Number(durationMs);
    do {
      write({ delta: { content: 'and ' } });
      await sleep(1000 / TOKENS_PER_SECOND);
    } while (performance.now() < endMs && !response.closed);
    write({ delta: {}, finish_reason: 'stop' });
    response.end('data: [DONE]\n\n');
    this.#open--;
  }
}

/** A user who has a group with the agent open. */
class Asker {
  readonly #backend: Api;
  readonly #user: string;
  readonly client: JsonClient;
  #onText = (): void => undefined;
  #onAnswer = (): void => undefined;
  questions = 0;
  answers = 0;

  constructor(backend: Api, user: string, url: string) {
    this.#backend = backend;
    this.#user = user;
    this.client = new JsonClient(url);
  }

  /** As an admin, the user is exempt from slow mode. */
  async open({ accessToken }: Account, agentId: string, slowModeMs: number): Promise<this> {
    await this.client.open({ token: accessToken, features: ['previews'] });
    const members = [{ user: 'agent' }, { user: this.#user, role: 'admin' }];
    const { conversationId } = await this.#backend<{ conversationId: string }>(
      `conversations/${this.#user}`,
      { name: this.#user, members, settings: { slowModeMs } },
      'PUT',
    );
    await this.client.request({ focus: { conversations: [conversationId] } });
    this.client.onPush = ({ typing, rows }) => {
      if (typing?.preview?.markdown) this.#onText();
      for (const row of rows?.items.flatMap((item) => item.rows) ?? []) {
        if (row.senderUserId !== agentId) continue;
        this.answers++;
        this.#onText();
        this.#onAnswer();
      }
    };
    return this;
  }

  async send(durationMs: number): Promise<void> {
    this.questions++;
    const body = `@Agent ${this.#user} ${durationMs}`;
    const text = { body, entities: [{ type: 'mention', offset: 0, length: 6, userId: 'agent' }] };
    const target = { conversation: this.#user, sender: this.#user };
    await this.#backend('messages', { ...target, body: { message: { text } } });
  }

  /** Waits for the stored answer, and returns the time until its first text appeared. */
  async ask(durationMs: number): Promise<number> {
    const startMs = performance.now();
    let textMs: number | undefined;
    this.#onText = () => void (textMs ??= performance.now());
    const answered = new Promise<void>((done) => (this.#onAnswer = done));
    await this.send(durationMs);
    await Promise.race([answered, sleep(durationMs + DEADLINE_MS, undefined, { ref: false })]);
    return (textMs ?? performance.now()) - startMs;
  }
}

export async function runAgent(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const { conversations: count, seconds } = options;
  const admin = await openAdmin(server);
  await admin('CreateApplication', { name: 'agent' });
  const grant = { name: 'agent', application: 'agent', scopes: ['server', 'events:read'] };
  const { text: token } = await admin<{ text: string }>('CreateToken', grant);
  const backend = createApi(`${server.url}/v1/server/`, token);
  const { userId } = await backend<{ userId: string }>('users/agent', {}, 'PUT');
  const users = await signInUsers(backend, count + 2);
  const all = await mapParallel(users.length, (i) => {
    const url = server.webSocketUrls[i % server.webSocketUrls.length] ?? '';
    const asker = new Asker(backend, `user-${i}`, url);
    return asker.open(users[i] as Account, userId, i === 0 ? SLOW_MODE_MS : 0);
  });
  const [rejected, slow, ...askers] = all as [Asker, Asker, ...Asker[]];
  // A new group starts with the next event, so it must exist before the first question.
  await call(server.url, 'GET', '/v1/events/message-events?group=agent', { token });
  const model = new MockModel();
  await once(model.server.listen(0, '127.0.0.1'), 'listening');
  const modelUrl = `http://127.0.0.1:${(model.server.address() as AddressInfo).port}/v1`;
  const env = { CHAT_URL: server.url, CHAT_TOKEN: token, MODEL_URL: modelUrl, MODEL: 'mock' };
  const agent = spawn(process.execPath, [EXAMPLE], { env, stdio: ['ignore', 'ignore', 'inherit'] });
  try {
    // This answer shows that the agent runs, and starts the wait of slow mode.
    await rejected.ask(0);
    model.calls.clear();
    const pids = [[agent.pid ?? 0], server.pid === undefined ? [] : getProcessTree(server.pid)];
    const cpuBefore = pids.map((some) => readCpuSeconds(some));
    const waits = new Histogram();
    const endMs = performance.now() + 1000 * seconds;
    const repeat = async (startMs: number, step: () => Promise<unknown>): Promise<void> => {
      await sleep(startMs);
      do await step();
      while (performance.now() < endMs);
    };
    await Promise.all([
      slow.ask(1000 * seconds),
      repeat(0, () => rejected.send(0).then(() => sleep(REJECTED_INTERVAL_MS))),
      ...askers.map((asker, i) =>
        repeat((RAMP_MS * i) / count, async () => waits.add(1000 * (await asker.ask(ANSWER_MS)))),
      ),
    ]);
    const [agentCpuSeconds, serverCpuSeconds] = pids.map((some, i) =>
      Number((readCpuSeconds(some) - (cpuBefore[i] ?? 0)).toFixed(1)),
    );
    const sum = (numbers: readonly number[]) => numbers.reduce((a, b) => a + b, 0);
    const rejectedModelCalls = model.calls.get('user-0') ?? 0;
    return {
      firstTokenMs: waits.summary(),
      answersAtOnce: model.openMax,
      questions: sum([slow, ...askers].map(({ questions }) => questions)),
      answers: sum([slow, ...askers].map(({ answers }) => answers)),
      modelCalls: sum([...model.calls.values()]) - rejectedModelCalls,
      rejectedQuestions: rejected.questions - 1,
      rejectedAnswers: rejected.answers - 1,
      rejectedModelCalls,
      agentExits: agent.exitCode === null ? 0 : 1,
      agentCpuSeconds,
      serverCpuSeconds,
    };
  } finally {
    agent.kill('SIGKILL');
    model.server.close().closeAllConnections();
    for (const { client } of all) client.close();
  }
}
