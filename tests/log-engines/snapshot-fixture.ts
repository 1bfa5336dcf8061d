/** Snapshot test helpers: a real server that takes frequent snapshots, and two users who chat on it. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import type { PostgresUnderTest } from './postgres-under-test.ts';

export const WAIT_MS = 180_000;
export const START_MS = 180_000;
export const FREQUENT_SNAPSHOTS = {
  PARLEY_SHARDS: '2',
  PARLEY_SNAPSHOT_BYTES_MIN: '1024',
  PARLEY_SNAPSHOT_KEPT_MS: '0',
} as const;

/** The threshold is higher than the number of records that a shard starts with, so the trimmed records must include messages. */
export async function isTrimmed(postgres: PostgresUnderTest, schema: string): Promise<boolean> {
  return (await postgres.query(`select from ${schema}.heads where trimmed > 10`)).length > 0;
}

/** Kills the server with SIGKILL and deletes its data directory. */
export async function loseDisk(server: ServerUnderTest): Promise<void> {
  await server.kill();
  rmSync(server.dataDir, { recursive: true, force: true });
}

export class ChatPair {
  readonly #ana: MediaClient;
  readonly #path: string;
  #sent = 0;

  private constructor(ana: MediaClient, bo: MediaClient) {
    this.#ana = ana;
    this.#path = `/v1/conversations/direct:${bo.userId}/messages`;
  }

  static async create(server: ServerUnderTest): Promise<ChatPair> {
    return new ChatPair(
      await MediaClient.signUp(server, 'ana'),
      await MediaClient.signUp(server, 'bob'),
    );
  }

  /** Sends until the condition holds, then sends one more message that is unlikely to be in any snapshot. */
  async sendUntil(isSo: () => boolean | Promise<boolean>): Promise<void> {
    await waitFor(() => this.#send().then(isSo), 'what Ana writes for', { timeoutMs: WAIT_MS });
    await this.#send();
  }

  /** Checks that Ana's next message is accepted and that all earlier messages are present. */
  async assertContinues(): Promise<void> {
    await this.#send();
    const texts: string[] = [];
    for (let page = ['']; page.length > 0; texts.push(...page)) {
      const answer = await this.#ana.requestOk(`GET ${this.#path}?after=${texts.length}&limit=100`);
      page = JSON.stringify(answer).match(/message \d+/g) ?? [];
    }
    assert.deepEqual(
      texts,
      Array.from({ length: this.#sent }, (_, i) => `message ${i + 1}`),
    );
  }

  async #send(): Promise<void> {
    const text = { body: `message ${++this.#sent}` };
    const body = { clientMessageId: randomUUID(), body: { message: { text } } };
    const status = (): Promise<number> =>
      this.#ana.request(`POST ${this.#path}`, body).then(
        (answer) => answer.status,
        () => 503,
      );
    const isTaken = async (): Promise<boolean> => {
      const got = await status();
      assert.ok(got < 300 || got >= 429, `a send was answered with ${got}`);
      return got < 300;
    };
    await waitFor(isTaken, 'an acknowledgement', { timeoutMs: WAIT_MS });
  }
}
