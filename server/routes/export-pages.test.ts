import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { HttpExchange } from '../../gateways/http/exchange.ts';
import type { Caller } from '../../api/methods/caller.ts';
import { ExportPages } from './export-pages.ts';

describe('a user’s own export', () => {
  it('is denied to bots with write-only tokens', async () => {
    const linkFor = async (scopes: readonly string[]): Promise<unknown> => {
      const pages = new ExportPages(
        {
          admitUser: async () => ({ userId: 'usr_a', scopes }) as unknown as Caller,
          admitSignedLink: (_, check) => check(),
        },
        {
          createExportLink: async ({ userId }) => `/v1/export?${userId}`,
          openExport: async () => '',
          readExportChunk: async () => new Uint8Array(0),
          closeExport: async () => undefined,
        },
      );
      return (
        await pages.handle({ verb: 'POST', request: { headers: {} } } as unknown as HttpExchange)
      ).body;
    };
    for (const scopes of [['chat'], ['chat', 'bot']])
      assert.equal(await linkFor(scopes), '{"url":"/v1/export?usr_a"}');
    for (const scope of ['send', 'hook'])
      await assert.rejects(linkFor([scope, 'bot']), { reason: 'SCOPE_REQUIRED' });
  });

  it('ends when its connection closes, even before the first chunk', async () => {
    const closed: string[] = [];
    const unused = (): never => assert.fail();
    const pages = new ExportPages(
      { admitUser: unused, admitSignedLink: (_, check) => check() },
      {
        createExportLink: unused,
        openExport: async () => 'first',
        readExportChunk: unused,
        closeExport: async (id) => void closed.push(id),
      },
    );
    const listeners: (() => void)[] = [];
    const request = { query: '', onFinished: (done: () => void) => listeners.push(done) };
    await pages.handle({ verb: 'GET', request } as unknown as HttpExchange);
    assert.equal(closed.length, 0);
    for (const done of listeners) done();
    assert.deepEqual(closed, ['first']);
  });

  it('is not started by a HEAD request', async () => {
    const unexpected = (): never => assert.fail('the link was used');
    const pages = new ExportPages(
      { admitUser: unexpected, admitSignedLink: unexpected },
      {
        createExportLink: unexpected,
        openExport: unexpected,
        readExportChunk: unexpected,
        closeExport: unexpected,
      },
    );
    const head = { verb: 'GET', request: { method: 'HEAD', query: '' } };
    assert.equal((await pages.handle(head as unknown as HttpExchange)).status, 200);
  });
});
