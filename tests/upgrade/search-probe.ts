/** Checks that search keeps working on both old and new nodes during a rolling upgrade. */
import assert from 'node:assert/strict';
import { call, createUsers } from '../harness/users/accounts.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { WAIT_MS } from './upgrade-steps.ts';

const WORD = 'Spülmaschine';
export const PART_OF_WORD = 'maschine';

export class SearchProbe {
  readonly #token: string;
  readonly #userId: string;
  #sent = 0;
  #confirmed = 0;

  private constructor(token: string, userId: string) {
    this.#token = token;
    this.#userId = userId;
  }

  static async create(url: string): Promise<SearchProbe> {
    const [user = assert.fail()] = await createUsers(url, 'searcher', 1);
    return new SearchProbe(user.accessToken, user.userId);
  }

  async send(url: string): Promise<void> {
    const body = { receiver_id: this.#userId, content: `${WORD} ${++this.#sent}` };
    const { status } = await call(url, 'POST', '/messages', { token: this.#token, body });
    assert.ok(status < 300, `status ${status}`);
  }

  /** Checks that every node finds the earlier messages immediately, and the newer ones shortly afterwards. */
  async check(urls: readonly string[]): Promise<void> {
    for (const url of urls)
      assert.ok((await this.#count(url, WORD)) >= this.#confirmed, `${url} lost search results`);
    for (const url of urls) await this.waitForAll(url, WORD);
    this.#confirmed = this.#sent;
  }

  async waitForAll(url: string, query: string): Promise<void> {
    const hasAll = async (): Promise<boolean> => (await this.#count(url, query)) === this.#sent;
    await waitFor(hasAll, `${this.#sent} hits for ${query} at ${url}`, { timeoutMs: WAIT_MS });
  }

  async #count(url: string, query: string): Promise<number> {
    const path = `/v1/search/messages?query=${encodeURIComponent(query)}`;
    const { status, body } = await call(url, 'GET', path, { token: this.#token });
    assert.equal(status, 200, JSON.stringify(body));
    return ((body['hits'] ?? []) as readonly unknown[]).length;
  }
}
