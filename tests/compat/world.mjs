/**
 * What a released server stored, and whether a later one still shows all of it.
 *   node world.mjs fill  <url> <expected.json>    makes people, chats, edits, receipts; notes what each of them sees
 *   node world.mjs check <url> <expected.json>    signs the same people in and compares; exit code 1 on any difference
 * Speaks plain HTTP as documented; needs only Node.
 */
import { readFileSync, writeFileSync } from 'node:fs';

const [, , action, url, file] = process.argv;
const say = (text) => process.stdout.write(`${text}\n`);
const PASSWORD = 'correct horse 2026';

async function call(method, path, token, body) {
  const headers = {
    'content-type': 'application/json',
    ...(token ? { authorization: `Bearer ${token}` } : {}),
  };
  const answer = await fetch(url + path, { method, headers, body: body && JSON.stringify(body) });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${method} ${path}: ${answer.status} ${text.slice(0, 300)}`);
  return text ? JSON.parse(text) : {};
}

async function pages(path, token, key) {
  const all = [];
  for (let next = ''; ;) {
    const page = await call(
      'GET',
      `${path}${path.includes('?') ? '&' : '?'}pageSize=50${next}`,
      token,
    );
    all.push(...(page[key] ?? []));
    if (!page.nextPageToken) return all;
    next = `&pageToken=${encodeURIComponent(page.nextPageToken)}`;
  }
}

/** All messages, oldest first, walking back from the newest. */
async function history(conversationId, token) {
  const all = new Map();
  for (let before = 0; ;) {
    const page = await call(
      'GET',
      `/v1/conversations/${conversationId}/messages?limit=100${before ? `&before=${before}` : ''}`,
      token,
    );
    const messages = page.messages ?? [];
    for (const message of messages) all.set(message.sequence, message);
    if (messages.length === 0) break;
    before = Math.min(...messages.map((message) => message.sequence));
    if (before <= (page.first || 1)) break;
  }
  return [...all.values()].sort((a, b) => a.sequence - b.sequence);
}

/** What must never change by an upgrade; times of reading and tokens are left out. */
async function seen(user) {
  const conversations = await pages('/v1/conversations', user.accessToken, 'conversations');
  const result = {};
  for (const conversation of conversations) {
    const messages = await history(conversation.conversationId, user.accessToken);
    const members = await pages(
      `/v1/conversations/${conversation.conversationId}/members`,
      user.accessToken,
      'members',
    );
    result[conversation.conversationId] = {
      kind: conversation.kind,
      name: conversation.name ?? '',
      head: conversation.head,
      messageCount: conversation.messageCount,
      me: {
        role: conversation.me.role,
        unread: conversation.me.unreadCount ?? 0,
        readThrough: conversation.me.readThrough ?? 0,
        pinned: conversation.me.pinned ?? false,
        archived: conversation.me.archived ?? false,
        notify: conversation.me.notify ?? 'all',
      },
      members: members.map((member) => `${member.userId} ${member.role}`).sort(),
      messages: messages.map((message) => [
        message.sequence,
        message.messageId,
        message.senderUserId,
        message.timeMs,
        message.content?.message?.text?.body ?? message.content?.text?.body ?? '',
        message.editCount ?? 0,
        message.deleted ?? false,
      ]),
    };
  }
  const { userId, username, displayName, statusText } = await call(
    'GET',
    '/v1/users/me',
    user.accessToken,
  );
  return { me: { userId, username, displayName, statusText }, conversations: result };
}

const logIn = async (username) =>
  (await call('POST', '/v1/auth/login', '', { username, password: PASSWORD })).tokens;

async function fill() {
  const names = ['released.ana', 'released.bo', 'released.cy'];
  const users = [];
  for (const username of names)
    users.push(
      (
        await call('POST', '/v1/auth/signup', '', {
          username,
          password: PASSWORD,
          displayName: `${username.slice(9)} Ünïcode 🛶`,
        })
      ).tokens,
    );
  const [ana, bo, cy] = users;
  await call('PATCH', '/v1/users/me', ana.accessToken, { statusText: 'on the water' });
  const send = (user, to, body) =>
    call('POST', `/v1/conversations/${to}/messages`, user.accessToken, {
      clientMessageId: crypto.randomUUID(),
      body: { message: { text: { body } } },
    });
  const direct = (await send(ana, `direct:${bo.userId}`, 'first')).conversationId;
  for (let i = 2; i <= 180; i++)
    await send(i % 3 ? ana : bo, direct, `line ${i} ${'x'.repeat((i * 37) % 900)}`);
  const group = (
    await call('POST', '/v1/conversations', ana.accessToken, {
      requestId: crypto.randomUUID(),
      name: 'Crew ⛵',
      members: [bo.userId, cy.userId],
    })
  ).conversationId;
  for (let i = 1; i <= 90; i++) await send(users[i % 3], group, `group ${i}`);
  await call('PATCH', `/v1/conversations/${direct}/messages/5`, ana.accessToken, {
    message: { text: { body: 'line 5, put right' } },
  });
  await call('DELETE', `/v1/conversations/${direct}/messages/7`, ana.accessToken);
  await call('PATCH', `/v1/conversations/${group}/members/${bo.userId}`, ana.accessToken, {
    role: 'admin',
  });
  await call('PATCH', `/v1/conversations/${direct}/me`, bo.accessToken, { pinned: true });
  await call('PATCH', `/v1/conversations/${group}/me`, cy.accessToken, { notify: 'none' });
  const { epoch } = await call('GET', `/v1/conversations/${direct}`, bo.accessToken);
  await call('POST', '/v1/receipts', bo.accessToken, {
    delivered: [{ conversationId: direct, epoch, sequence: 150 }],
    read: [{ conversationId: direct, epoch, sequence: 120 }],
  });
  const expected = {};
  for (const username of names) expected[username] = await seen(await logIn(username));
  writeFileSync(file, JSON.stringify(expected, null, 1));
  say(
    `filled: ${Object.values(expected)
      .map((view) => Object.keys(view.conversations).length)
      .join(' ')} conversations`,
  );
}

async function check() {
  const expected = JSON.parse(readFileSync(file, 'utf8'));
  let wrong = 0;
  for (const [username, want] of Object.entries(expected)) {
    const got = await seen(await logIn(username));
    const differ = (path, a, b) => {
      if (typeof a === 'object' && a !== null && typeof b === 'object' && b !== null) {
        for (const key of new Set([...Object.keys(a), ...Object.keys(b)]))
          differ(`${path}.${key}`, a[key], b[key]);
      } else if (a !== b && wrong++ < 20)
        say(`${username}${path}: was ${JSON.stringify(a)}, is ${JSON.stringify(b)}`);
    };
    differ('', want, got);
  }
  say(wrong === 0 ? 'everything that was stored is there' : `${wrong} differences`);
  process.exitCode = wrong === 0 ? 0 : 1;
}

await (action === 'fill' ? fill() : check());
