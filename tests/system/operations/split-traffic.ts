/** Sends to groups in many shards over REST. It never retries, so it sees every failed send. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { type Json, RestUser } from '../../harness/users/rest-user.ts';

const PAUSE_MS = 100;

export class SplitTraffic {
  readonly reader: RestUser;
  /** The groups that receive messages. The reader has as many groups that stay unchanged. */
  readonly busy: string[] = [];
  readonly failures: string[] = [];
  readonly sent: { readonly group: string; readonly id: string; readonly sequence: number }[] = [];
  slowestMs = 0;
  readonly #senders: readonly RestUser[];
  readonly #owners = new Map<string, RestUser>();
  #syncToken = '';
  #loops: Promise<void>[] = [];
  #isSending = false;

  constructor(url: string, senders: number) {
    this.reader = new RestUser(url, 'reader');
    this.#senders = Array.from({ length: senders }, (_, i) => new RestUser(url, `sender${i}`));
  }

  /** Creates the groups and takes the reader's sync token. */
  async prepare(groupsEach: number): Promise<void> {
    await this.reader.signUp();
    for (const sender of this.#senders) {
      await sender.signUp();
      for (let i = 0; i < groupsEach; i++) {
        const group = await this.#createGroup(sender);
        await sender.sendText(await this.#createGroup(sender), 'unchanged');
        this.#owners.set(group, sender);
        this.busy.push(group);
        await this.#send(group);
      }
    }
    this.#syncToken = String(
      (await this.reader.request('GET', '/v1/conversations?pageSize=200'))['syncToken'],
    );
  }

  start(): void {
    this.#isSending = true;
    this.#loops = this.#senders.map(async (sender) => {
      const groups = this.busy.filter((group) => this.#owners.get(group) === sender);
      while (this.#isSending)
        for (const group of groups)
          await Promise.all([this.#send(group), deliberatePause(PAUSE_MS, 'limits the send rate')]);
    });
  }

  /** Waits until every group has accepted another message. */
  async waitForRound(): Promise<void> {
    const from = this.sent.length;
    const isDone = (): boolean =>
      new Set(this.sent.slice(from).map(({ group }) => group)).size === this.busy.length;
    await waitFor(isDone, () => `a send to every group: ${this.failures.at(-1)}`, {
      timeoutMs: 120_000,
    });
  }

  async stop(): Promise<void> {
    this.#isSending = false;
    await Promise.all(this.#loops);
  }

  /** Sends while `action` runs, and then once more to every group. No send may fail. */
  async sendDuring(action: () => Promise<unknown>): Promise<void> {
    this.start();
    try {
      await action();
      await this.waitForRound();
    } finally {
      await this.stop();
    }
    assert.deepEqual(this.failures, []);
  }

  /** The token from `prepare` must report exactly the groups that have changed. */
  async checkSyncToken(): Promise<void> {
    const page = await this.reader.request(
      'GET',
      `/v1/conversations?pageSize=200&since=${this.#syncToken}`,
    );
    assert.equal(page['status'], 200, JSON.stringify(page));
    const changed = (page['conversations'] as { conversationId: string }[]).map(
      ({ conversationId }) => conversationId,
    );
    assert.deepEqual(changed.toSorted(), this.busy.toSorted());
  }

  /** Each group must hold exactly its acknowledged messages, in order. */
  async checkMessages(): Promise<void> {
    for (const group of this.busy) {
      const sent = this.sent.filter((one) => one.group === group);
      const stored: string[] = [];
      for (let after = 1; ;) {
        const page = await this.reader.request(
          'GET',
          `/v1/conversations/${group}/messages?limit=200&after=${after}`,
        );
        assert.equal(page['status'], 200, JSON.stringify(page));
        const messages = (page['messages'] ?? []) as Json[];
        if (messages.length === 0) break;
        for (const message of messages) {
          after = Number(message['sequence']);
          const id = /traffic ([\w-]+)/.exec(JSON.stringify(message))?.[1];
          if (id !== undefined) stored.push(`${after} ${id}`);
        }
      }
      assert.deepEqual(
        stored,
        sent.map(({ sequence, id }) => `${sequence} ${id}`),
      );
    }
  }

  async #createGroup(owner: RestUser): Promise<string> {
    const body = { name: 'crew', members: [this.reader.userId], requestId: randomUUID() };
    const created = JSON.stringify(await owner.request('POST', '/v1/conversations', body));
    return /cnv_\w+/.exec(created)?.[0] ?? assert.fail(created);
  }

  async #send(group: string): Promise<void> {
    const [id, startMs] = [randomUUID(), performance.now()];
    const response = JSON.stringify(
      await this.#owners.get(group)?.sendText(group, `traffic ${id}`, id).catch(String),
    );
    this.slowestMs = Math.max(this.slowestMs, performance.now() - startMs);
    const sequence = /"sequence":"?(\d+)/.exec(response)?.[1];
    if (sequence === undefined) this.failures.push(response);
    else this.sent.push({ group, id, sequence: Number(sequence) });
  }
}
