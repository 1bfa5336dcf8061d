import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { HttpExchange } from '../../gateways/http/exchange.ts';
import type { Caller } from '../../gateways/api/caller.ts';
import { ExportPages } from './export-pages.ts';

describe('a user’s own export', () => {
  it('is denied to bots with write-only tokens', async () => {
    const linkFor = async (scopes: readonly string[]): Promise<unknown> => {
      const pages = new ExportPages(
        {
          signedIn: async () => ({ userId: 'usr_a', scopes }) as unknown as Caller,
          signedLink: (_, check) => check(),
        },
        {
          exportLink: async ({ userId }) => `/v1/export?${userId}`,
          openExport: async () => '',
          nextOfExport: async () => new Uint8Array(0),
        },
      );
      return (await pages.answer({ verb: 'POST' } as unknown as HttpExchange)).body;
    };
    for (const scopes of [['chat'], ['chat', 'bot']])
      assert.equal(await linkFor(scopes), '{"url":"/v1/export?usr_a"}');
    for (const scope of ['send', 'hook'])
      await assert.rejects(linkFor([scope, 'bot']), { reason: 'SCOPE_REQUIRED' });
  });

  it('is not started by a HEAD request', async () => {
    const unexpected = (): never => assert.fail('the link was used');
    const pages = new ExportPages(
      { signedIn: unexpected, signedLink: unexpected },
      { exportLink: unexpected, openExport: unexpected, nextOfExport: unexpected },
    );
    const head = { verb: 'GET', request: { method: 'HEAD', query: '' } };
    assert.equal((await pages.answer(head as unknown as HttpExchange)).status, 200);
  });
});
