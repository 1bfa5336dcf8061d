// @gate
/** Renders the built `@parley/react` package without a browser, with the real SDK and a real server. */
import assert from 'node:assert/strict';
import * as parley from '@parley/react';
import {
  createClient,
  openThread,
  type Client,
  type Conversation,
  type MessageRow,
} from '@parley/sdk';
import { createAuth, memorySessions } from '@parley/sdk/auth';
import { mediaFiles } from '@parley/sdk/media';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { createElement as h, StrictMode, type ReactNode } from 'react';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { SimulatedPage } from './simulated-page.ts';

const MESSAGE = 'article, [role=article]';

const server = new ServerUnderTest();
const clients: Client[] = [];
let ana: User;
let bo: User;
/** The page is Ana's. */
let page: SimulatedPage;

interface User {
  readonly id: string;
  readonly client: Client;
}

/** The tests of each exported component. */
const CASES: Record<string, Record<string, () => Promise<void>>> = {
  ChatProvider: {
    async 'passes its client, theme and language to the components'() {
      const { id } = await createGroup('Provided');
      const Status = (): ReactNode =>
        h('output', {}, String(parley.useChat().client === ana.client));
      const props = { client: ana.client, url: server.url, theme: 'dark', language: 'de' } as const;
      page.render(
        h(parley.ChatProvider, props, h(Status), h(parley.Composer, { conversation: id })),
      );
      await page.find('output', 'true');
      await page.find('[data-theme=dark] textarea[placeholder^=Nachricht]');
    },
    async 'asks a visitor to sign in'() {
      const props = { url: server.url, user: undefined, tokenProvider: async () => null };
      page.render(h(parley.ChatProvider, props, h(parley.Chat)));
      await page.find('.placeholder', 'Sign in');
    },
  },

  UnreadBadge: {
    async 'counts messages until they are read'() {
      const group = await createGroup('Counted');
      show(h(parley.UnreadBadge, { conversation: group.id }));
      await send(group, 'One');
      const last = await send(group, 'Two');
      await page.find('.badge', '2 unread');
      ana.client.conversation(group.id).markRead(last);
      await page.waitForRemoval('.badge');
    },
  },

  Inbox: {
    async 'isolates the sender from the preview'() {
      await send(await createGroup('Arabic'), 'مرحبا');
      show(h(parley.Inbox, { onSelect: () => undefined }));
      const preview = await page.find('.preview', 'Bo:مرحبا');
      assert.equal(preview.querySelector('bdi')?.textContent, 'Bo');
    },
    async 'moves the latest message to the top, and reports a selection'() {
      const older = await createGroup('Older');
      await createGroup('Newer');
      const selected: string[] = [];
      show(h(parley.Inbox, { onSelect: ({ id }) => selected.push(id) }));
      await page.find('.list-row', 'Newer');
      await send(older, 'Back on top');
      await page.click('.list-row', 'Back on top');
      assert.match(page.query('.list-row')[0]?.textContent ?? '', /Older/);
      assert.deepEqual(selected, [older.id]);
    },
  },

  Timeline: {
    async 'isolates code and whole links from the sentence around them'() {
      const group = await createGroup('Isolated');
      const entities = [
        { type: 'code', offset: 0, length: 7 },
        { type: 'link', offset: 12, length: 8, url: 'https://example.org/docs/' },
        { type: 'bold', offset: 16, length: 4 },
      ];
      await group.send({ text: { body: '--force انظ the docs', entities } }).accepted;
      show(h(parley.Timeline, { conversation: group.id }));
      await page.find(MESSAGE, '--force');
      const isolated = page.query('.text [dir=auto]').map(({ textContent }) => textContent);
      assert.deepEqual(isolated, ['--force', 'the docs']);
    },
    async 'shows history and new messages in order, with HTML as text'() {
      const group = await createGroup('History');
      await send(group, 'First');
      show(h(parley.Timeline, { conversation: group.id }));
      await page.find(MESSAGE, 'Bo Lindqvist');
      await send(group, '<u>Second</u>');
      await page.find(MESSAGE, 'Second');
      const texts = page.query(MESSAGE).map(({ textContent }) => textContent);
      assert.match(texts.join(), /First.*<u>Second<\/u>/);
      assert.equal(page.query('u, textarea').length, 0);
    },
  },

  Composer: {
    async 'sends formatted text on Enter, and clears the field'() {
      const group = await createGroup('Composed');
      show(h(parley.Composer, { conversation: group.id }));
      await page.submit('Run `make` now');
      const { content } = await receive(group, 'Run make now');
      assert.equal(content?.text?.entities?.length, 1);
      await page.waitForRemoval('textarea', 'Run');
    },
  },

  Conversation: {
    async 'sends, edits and deletes a message'() {
      const group = await createGroup('Edited');
      show(h(parley.Conversation, { conversation: group.id }));
      await page.find('.head', 'Edited');
      await page.submit('On Monday');
      await receive(group, 'On Monday');
      await chooseAction('On Monday', 'Edit');
      await page.find('textarea', 'On Monday');
      await page.submit('On Friday');
      await receive(group, 'On Friday');
      await chooseAction('On Friday', 'Delete');
      await page.click('dialog button', 'for everyone');
      await page.waitForRemoval(MESSAGE, 'On Friday');
    },
    async 'quotes the message that a reply answers'() {
      const group = await createGroup('Replied');
      await send(group, 'Tea or coffee?');
      show(h(parley.Conversation, { conversation: group.id }));
      await chooseAction('Tea or coffee?', 'Reply');
      await page.find('button', 'Cancel reply');
      await page.submit('Water');
      await receive(group, 'Water');
      assert.match((await page.find(MESSAGE, 'Water')).textContent, /Tea or coffee\?/);
    },
  },

  ThreadPanel: {
    async 'sends a reply to the thread, and reports that it should close'() {
      const group = await createGroup('Threaded');
      const root = await send(group, 'Which day?');
      let closings = 0;
      show(h(parley.ThreadPanel, { conversation: group.id, root, onClose: () => closings++ }));
      await page.find(MESSAGE, 'Which day?');
      await page.submit('Tuesday');
      await receive(openThread(group, root), 'Tuesday');
      await page.find(MESSAGE, 'Tuesday');
      await page.click('button', 'Close thread');
      assert.equal(closings, 1);
    },
  },

  Chat: {
    async 'opens a conversation from the inbox, and returns'() {
      const group = await createGroup('Support');
      await send(group, 'How can we help?');
      const selected: (string | undefined)[] = [];
      show(h(parley.Chat, { onSelect: (conversation) => selected.push(conversation?.id) }));
      await page.click('.list-row', 'Support');
      await page.find(MESSAGE, 'How can we help?');
      await page.click('button', 'Back to conversations');
      await page.waitForRemoval(MESSAGE);
      assert.deepEqual(selected, [group.id, undefined]);
    },
  },
};

describe('the React components', () => {
  before(async () => {
    await server.start();
    [ana, bo] = await Promise.all([signUp('ana', 'Ana Ruiz'), signUp('bo.l', 'Bo Lindqvist')]);
  });
  beforeEach(() => {
    page = new SimulatedPage();
  });
  afterEach(() => {
    page.close();
    assert.deepEqual(page.errors, []);
  });
  after(async () => {
    await Promise.all(clients.map((client) => client.stop()));
    await server.remove();
  });

  it('each have a test', () => {
    const exported = Object.keys(parley).filter((name) => /^[A-Z]/.test(name));
    assert.deepEqual(Object.keys(CASES).sort(), exported.sort());
  });

  for (const [component, cases] of Object.entries(CASES))
    for (const [title, test] of Object.entries(cases)) it(`${component} ${title}`, test);
});

async function signUp(username: string, displayName: string): Promise<User> {
  const auth = createAuth({ url: server.url, sessions: memorySessions() });
  const { userId } = await auth.signUp({ username, displayName, password: 'correct horse 2026' });
  const client = createClient({
    url: server.url,
    credential: (why, url) => auth.credential(why, url),
    transports: [await nodeWebSocket()],
    media: mediaFiles(),
  });
  clients.push(client);
  await client.start();
  return { id: userId, client };
}

function show(node: ReactNode): void {
  page.render(
    h(StrictMode, {}, h(parley.ChatProvider, { client: ana.client, url: server.url }, node)),
  );
}

/** Returns Bo's side of a new group with Ana. */
async function createGroup(name: string): Promise<Conversation> {
  const group = bo.client.createGroup({ name, members: [ana.id] });
  await waitFor(() => ana.client.conversation(group.id).info.get().name === name, 'the group');
  return group;
}

async function send(group: Conversation, body: string): Promise<number> {
  await group.send({ text: { body } }).accepted;
  return (await receive(group, body)).sequence ?? assert.fail('the message has no sequence number');
}

async function receive(source: Conversation, body: string): Promise<MessageRow> {
  const timeline = source.timeline();
  const row = await waitFor(
    () =>
      timeline
        .get()
        .rows.filter((each) => each.is === 'message')
        .find(({ sequence, content }) => sequence !== undefined && content?.text?.body === body),
    `Bo to receive "${body}"`,
  );
  timeline.close();
  return row;
}

async function chooseAction(text: string, action: string): Promise<void> {
  const bubble = await page.find('[data-sequence] .bubble', text);
  bubble.dispatchEvent(new MouseEvent('contextmenu', { bubbles: true, button: 2 }));
  await page.click('[role=menuitem]', action);
}
