import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { AccountExport } from './account-export.ts';
import { renderExportPage } from './export-html.ts';

async function renderParagraph(
  text: string,
  entities: readonly object[],
  fields: object = {},
): Promise<string> {
  const user = { userId: 'usr_a', username: 'ana', displayName: 'Ana', createTimeMs: 1 };
  const account = {
    user,
    devices: [],
    sessions: [],
    contacts: [],
    log: [],
  } as unknown as AccountExport;
  const lines = (async function* () {
    yield JSON.stringify({ type: 'message', id: '1', text, entities, ...fields });
  })();
  let html = '';
  for await (const part of renderExportPage({
    account,
    lines,
    getName: (id) => id,
    hasFile: () => true,
  }))
    html += part;
  return /<p>(.*)<\/p>/.exec(html)?.[1] ?? '';
}

describe('the export viewer page', () => {
  const url = 'https://example.org/?a&b';
  const anchor =
    '<a href="https://example.org/?a&amp;b" rel="noreferrer">https://example.org/?a&amp;b</a>';

  it('shows the URL after a link label, and shows a bare URL only once', async () => {
    const entities = [
      { type: 'link', length: 12, url },
      { type: 'link', offset: 15, length: url.length, url },
    ];
    assert.equal(
      await renderParagraph(`the handbook < ${url}.`, entities),
      `the handbook (${anchor}) &lt; ${anchor}.`,
    );
  });

  it('shows a call as missed only to the callee', async () => {
    const custom = { schema: 'parley.call/1', data: btoa('missed video 0') };
    const render = (sender: string) => renderParagraph('Missed video call', [], { sender, custom });
    assert.match(await render('usr_a'), /<span lang="en">Unanswered video call</);
    assert.equal(await render('usr_b'), 'Missed video call');
  });

  it('shows other schemes as text only', async () => {
    const entities = [{ type: 'link', length: 1, url: 'file:///"<x>' }];
    assert.equal(await renderParagraph('x', entities), 'x (file:///&quot;&lt;x&gt;)');
  });
});
