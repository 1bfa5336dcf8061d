/** A minimal application backend, which calls the server-side API over REST. */
import assert from 'node:assert/strict';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';
import { execParley } from '../../harness/cli.ts';

export async function createServiceToken(server: ServerUnderTest, scopes: string): Promise<string> {
  const command = ['token', 'create', '--name', 'backend', '--scope', scopes];
  return (await execParley(['--data-dir', server.dataDir, ...command])).stdout.trim();
}

export class Backend {
  readonly #url: string;
  readonly token: string;

  constructor(url: string, token: string) {
    this.#url = url;
    this.token = token;
  }

  /** `route` is relative to /v1/server, such as `PUT users/42`. */
  async request<T = { reason?: string; message?: string }>(
    route: string,
    body?: object,
    headers: Readonly<Record<string, string>> = {},
  ): Promise<{ status: number; json: T }> {
    const [method = '', path = ''] = route.split(' ');
    const response = await fetch(`${this.#url}/v1/server/${path}`, {
      method,
      headers: {
        authorization: `Bearer ${this.token}`,
        'content-type': 'application/json',
        ...headers,
      },
      ...(body && { body: JSON.stringify(body) }),
    });
    return { status: response.status, json: (await response.json()) as T };
  }

  /** Like `request`, but fails unless the call succeeds. */
  async call<T = Record<string, unknown>>(route: string, body?: object): Promise<T> {
    const { status, json } = await this.request<T>(route, body);
    assert.equal(status, 200, `${route}: ${JSON.stringify(json)}`);
    return json;
  }
}
