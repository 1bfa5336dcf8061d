// @requires chromium
// @covers core/portable/search core/portable/text/text-direction clients/sdk/src/markup/paragraphs clients/react/src/markup/formatted-text api/conversations/member-search broker/runtime/shard/channel-index
/** Tests Arabic and Hindi text through a real server: equivalent spellings in searches, and the direction of paragraphs. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { type Caller, call, logIn, sendMessage } from './api.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { openFromList, pageErrors } from './user-actions.ts';

const NAME = 'عبد الله الحربي';
const CHANNEL = 'हिंदी';
const LINES = [
  'iPhone لا يعرض الإشعارات منذ التحديث الأخير!',
  '',
  'شكرا is how you say thanks.',
  'حسنا؟',
];

describe('Arabic and Hindi text', () => {
  const fixture = new BrowserFixture();
  let user: TestUser;
  let api: Caller;
  let conversationId: string;

  before(async () => {
    await fixture.start();
    user = await fixture.createUser('abdullah', NAME);
    api = await logIn(fixture.server.url, user.username);
    const channel = { name: CHANNEL, channel: true };
    const created = await call(`POST ${api.url}/v1/conversations`, channel, api.token);
    ({ conversationId } = created as { conversationId: string });
  });
  after(async () => {
    await fixture.stop();
    assert.deepEqual(pageErrors, []);
  });

  it('is found in another spelling', async () => {
    await sendMessage(api, conversationId, { text: { body: 'सम्बन्ध' } });
    for (const [path, query, expected] of [
      ['users', 'عبدالله', NAME],
      ['users', 'حربي', NAME],
      [`conversations/${conversationId}/members:search`, 'عبدالله حربي', NAME],
      ['channels', 'हिन्दी', CHANNEL],
      ['search/messages', 'संबंध', 'सम्बन्ध'],
    ] as const) {
      const url = `${api.url}/v1/${path}?query=${encodeURIComponent(query)}`;
      const response = await fetch(url, { headers: { authorization: `Bearer ${api.token}` } });
      assert.ok((await response.text()).includes(expected), `${query} in ${path}`);
    }
  });

  it('has a direction for each paragraph, and keeps its lines', async () => {
    const { page } = user;
    await sendMessage(api, conversationId, { text: { body: LINES.join('\n') } });
    await openFromList(page, CHANNEL);
    const text = page.locator('.flow .text', { hasText: 'iPhone' });
    await text.locator('[dir=ltr]').waitFor();
    const lines = await text.evaluate((element) => {
      const walker = document.createTreeWalker(element, NodeFilter.SHOW_TEXT);
      const measure = (node: Node, at: number): DOMRect => {
        const range = document.createRange();
        range.setStart(node, at);
        range.setEnd(node, at + 1);
        return range.getBoundingClientRect();
      };
      const found = [];
      for (let node = walker.nextNode(); node !== null; node = walker.nextNode())
        for (const { 0: line, index } of (node.textContent ?? '').matchAll(/.+/g)) {
          const [first, last] = [measure(node, index), measure(node, index + line.length - 1)];
          found.push({ direction: first.left < last.left ? 'ltr' : 'rtl', top: last.top });
        }
      const height = Number.parseFloat(getComputedStyle(element).lineHeight);
      const start = found[0]?.top ?? 0;
      return found.map(({ direction, top }) => [Math.round((top - start) / height), direction]);
    });
    assert.deepEqual(lines, [
      [0, 'rtl'],
      [2, 'ltr'],
      [3, 'rtl'],
    ]);
  });
});
