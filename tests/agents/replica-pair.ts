/** Two replicas of an agent in one application, and a model whose tokens the test writes. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { Library } from '../languages/server-libraries/installations.ts';
import type { ApplicationsFixture, TestApplication } from '../system/applications/fixture.ts';
import { TopicReader } from '../harness/users/topic-reader.ts';
import { listAnswers } from './example-agent.ts';

interface ModelCall {
  readonly member: string;
  readonly question: string;
  readonly response: ServerResponse;
  readonly write: (token: unknown) => void;
}

const WAIT = { timeoutMs: 60_000 };

export class ReplicaPair {
  readonly app: TestApplication;
  readonly replicas: Map<string, ChildProcess> = new Map();
  readonly #calls: ModelCall[] = [];
  readonly #outcomes: string[] = [];
  readonly #model = createServer(({ url = '' }, response) => {
    const [, member = '', question = ''] = url.split('/');
    const write = (token: unknown): void => void response.write(`${JSON.stringify(token)}\n`);
    this.#calls.push({ member, question, response, write });
    if (question.startsWith('quick')) response.end('"Done"\n');
  });

  constructor(app: TestApplication) {
    this.app = app;
  }

  async start(fixture: ApplicationsFixture, { language, cwd, driver }: Library): Promise<void> {
    const { backend, token, id } = this.app;
    for (const user of ['ana', 'agent']) await backend.call(`PUT users/${user}`, {});
    await new TopicReader(fixture.server.url, token, 'agent').read('message-events');
    await once(this.#model.listen(0, '127.0.0.1'), 'listening');
    const modelUrl = `http://127.0.0.1:${(this.#model.address() as AddressInfo).port}`;
    const file = language === 'js' ? 'replica.mjs' : 'replica.py';
    cpSync(new URL(file, import.meta.url), join(cwd, file));
    for (const member of ['a', 'b']) {
      const args = [file, fixture.server.url, token, modelUrl, member];
      const child = spawn(driver[0], args, { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
      createInterface(child.stdout).on('line', (line) => this.#outcomes.push(line));
      this.replicas.set(member, child);
    }
    const holders = `select distinct holder from parley_consumers.positions
      where consumer = 'events message-events ${id}/agent' and holder <> ''`;
    await waitFor(async () => (await fixture.runSql(holders)).length === 2, 'two shares', WAIT);
  }

  stop(): void {
    for (const replica of this.replicas.values()) replica.kill('SIGKILL');
    this.#model.close().closeAllConnections();
  }

  /** Sends the question to a conversation whose key is the question, and returns the conversation's ID. */
  async ask(question: string, users: readonly string[] = ['ana', 'agent']): Promise<string> {
    const { backend } = this.app;
    await backend.call(`PUT conversations/${question}`, {
      members: users.map((user) => ({ user })),
    });
    const sent = await backend.call('POST messages', {
      conversation: question,
      sender: 'ana',
      text: question,
    });
    return String(sent['conversationId']);
  }

  listCalls(question: string): readonly ModelCall[] {
    return this.#calls.filter((call) => call.question === question);
  }

  waitForCall(question: string, index = 0): Promise<ModelCall> {
    return waitFor(
      () => this.listCalls(question)[index],
      () => `${this.app.name}: call ${index} for ${question}, after ${this.#outcomes.join()}`,
      WAIT,
    );
  }

  /** Returns the stored answers once a replica has reported this outcome. */
  async waitForOutcome(question: string, outcome: string): Promise<string[]> {
    const line = `${question} ${outcome}`;
    await waitFor(
      () => this.#outcomes.includes(line),
      () => `${this.app.name}: ${line} in ${this.#outcomes.join()}`,
      WAIT,
    );
    return (await listAnswers(this.app, `${question}/messages`)).map(({ body }) => body);
  }
}
