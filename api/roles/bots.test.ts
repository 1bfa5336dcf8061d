import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { afterEach, describe, it } from 'mocha';
import { COMMAND_KIND } from '../../core/commands/command.ts';
import { newRawId, parseId } from '../../core/ids.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import { HttpFixture, type Reply } from '../../gateways/testing/http-fixture.ts';
import type { TestUser } from '../../gateways/testing/fake-identity.ts';

const fixture = new HttpFixture();
const BUTTONS = [
  {
    buttons: [
      { id: 'yes', label: 'Yes' },
      { id: 'no', label: 'No' },
    ],
  },
];

interface BotGroup {
  readonly ann: TestUser;
  readonly eve: TestUser;
  readonly bot: TestUser;
  readonly id: string;
}

/** Creates a group with Ann and a bot. Eve is not a member. */
async function createBotGroup(): Promise<BotGroup> {
  const [ann, eve] = (await fixture.createUsers(2)) as [TestUser, TestUser];
  const bot = fixture.running.identity.bot('helper');
  const { json } = await fixture.request('POST /v1/conversations', {
    token: ann.token,
    body: { requestId: randomUUID(), name: 'crew', members: [bot.userId] },
  });
  return { ann, eve, bot, id: String(json['conversationId']) };
}

function sendMessage(at: string, who: TestUser, message: object): Promise<Reply> {
  const body = { body: { message } };
  return fixture.request(`POST /v1/conversations/${at}/messages`, { token: who.token, body });
}

function pressButton(
  at: BotGroup,
  who: TestUser,
  sequence: unknown,
  buttonId = 'yes',
): Promise<Reply> {
  const line = `POST /v1/conversations/${at.id}/messages/${String(sequence)}:press`;
  return fixture.request(line, { token: who.token, body: { buttonId } });
}

/** Fetches the messages delivered to the bot. */
async function fetchUpdates(bot: TestUser): Promise<readonly Record<string, unknown>[]> {
  const { json } = await fixture.request('GET /get-messages', bot);
  const all = json['messages'] as Record<string, unknown>[];
  return all.filter(({ event }) => event !== undefined);
}

describe('bots', () => {
  afterEach(() => fixture.end());

  it('are notified of who pressed which button', async () => {
    const at = await createBotGroup();
    const question = await sendMessage(at.id, at.bot, {
      text: { body: 'Ship it?' },
      buttons: BUTTONS,
    });
    const { sequence } = question.json;
    const pressed = await pressButton(at, at.ann, sequence);
    assert.equal(pressed.status, 204, pressed.text);
    const [event, ...more] = await fetchUpdates(at.bot);
    assert.equal(more.length, 0);
    assert.deepEqual(event?.['event'], {
      ...{ kind: 'press', conversation_id: at.id, sequence, button_id: 'yes' },
    });
    assert.deepEqual([event['sender_id'], event['content']], [at.ann.userId, 'Yes']);
  });

  it('are notified once per user when two users choose the same idempotency key', async () => {
    const at = await createBotGroup();
    for (const { userId, token } of [at.ann, at.eve]) {
      const question = { text: { body: 'Ship it?' }, buttons: BUTTONS };
      const { json } = await sendMessage(`direct:${userId}`, at.bot, question);
      const line = `POST /v1/conversations/direct:${at.bot.userId}/messages/${String(json['sequence'])}:press`;
      const press = { token, body: { buttonId: 'yes' }, headers: { 'idempotency-key': '1' } };
      for (let attempt = 0; attempt < 2; attempt++)
        assert.equal((await fixture.request(line, press)).status, 204);
    }
    const senders = (await fetchUpdates(at.bot)).map((event) => event['sender_id']);
    assert.deepEqual(senders, [at.ann.userId, at.eve.userId]);
  });

  it('are not notified of presses on unknown buttons, by non-members, or in conversations they have left', async () => {
    const at = await createBotGroup();
    const { json } = await sendMessage(at.id, at.bot, {
      text: { body: 'Ship it?' },
      buttons: BUTTONS,
    });
    const { sequence } = json;
    assert.equal((await pressButton(at, at.ann, sequence, 'maybe')).json['reason'], 'BAD_FIELD');
    assert.equal((await pressButton(at, at.eve, sequence)).json['reason'], 'CONVERSATION_UNKNOWN');
    await fixture.request(`DELETE /v1/conversations/${at.id}/members/${at.bot.userId}`, at.ann);
    assert.equal((await pressButton(at, at.ann, sequence)).json['reason'], 'USER_UNKNOWN');
    assert.deepEqual(await fetchUpdates(at.bot), []);
  });

  it('are the only senders of buttons, and button presses cannot be forged', async () => {
    const at = await createBotGroup();
    const text = { body: 'Ship it?' };
    const event = { kind: 'press', userId: at.ann.userId };
    assert.equal(
      (await sendMessage(at.id, at.ann, { text, buttons: BUTTONS })).json['reason'],
      'SCOPE_REQUIRED',
    );
    assert.equal((await sendMessage(at.id, at.bot, { text, event })).json['reason'], 'BAD_FIELD');
    assert.equal(
      (await sendMessage(at.id, at.bot, { buttons: BUTTONS })).json['reason'],
      'BAD_TEXT',
    );
  });

  it('receive hidden commands from members, which other members do not see', async () => {
    const at = await createBotGroup();
    const { identity } = fixture.running;
    identity.commands.set(at.bot.userId, [{ name: 'remind', description: '', hidden: true }]);
    const run = async (who: TestUser, text: string): Promise<unknown> => {
      const body = { userId: at.bot.userId, text };
      const line = `POST /v1/conversations/${at.id}:run`;
      const { status, json } = await fixture.request(line, { token: who.token, body });
      return json['reason'] ?? status;
    };
    const headBefore = await fixture.getHeadSeq(at.id, at.ann);
    assert.equal(await run(at.ann, '/remind me at noon'), 204);
    assert.equal(await run(at.ann, '/forget'), 'BAD_FIELD');
    assert.equal(await run(at.eve, '/remind me'), 'CONVERSATION_UNKNOWN');
    const [event] = await fetchUpdates(at.bot);
    assert.deepEqual(
      [event?.['content'], event?.['sender_id']],
      ['/remind me at noon', at.ann.userId],
    );
    assert.equal(await fixture.getHeadSeq(at.id, at.ann), headBefore);
  });

  it('receive a hidden command in one spelling, however it was typed', async () => {
    const at = await createBotGroup();
    const commands = [{ name: 'remind', description: '', hidden: true }];
    fixture.running.identity.commands.set(at.bot.userId, commands);
    for (const text of [' /Remind Me', '/remind@Helper\nNow']) {
      const body = { userId: at.bot.userId, text };
      const line = `POST /v1/conversations/${at.id}:run`;
      assert.equal((await fixture.request(line, { token: at.ann.token, body })).status, 204, text);
    }
    assert.deepEqual(
      (await fetchUpdates(at.bot)).map((event) => event['content']),
      ['/remind Me', '/remind @helper\nNow'],
    );
  });

  describe('accept a press or a hidden command', () => {
    /** Bob is an ordinary member. `act` returns the results of a press and of a command. */
    async function setUp(settings: object = {}) {
      const [ann, bob] = (await fixture.createUsers(2)) as [TestUser, TestUser];
      const { identity, broker } = fixture.running;
      const bot = identity.bot('helper');
      identity.commands.set(bot.userId, [{ name: 'deploy', description: '', hidden: true }]);
      const { json } = await fixture.request('POST /v1/conversations', {
        token: ann.token,
        body: { requestId: randomUUID(), name: 'crew', members: [bot.userId, bob.userId] },
      });
      const id = String(json['conversationId']);
      const question = await sendMessage(id, bot, { text: { body: 'Ship it?' }, buttons: BUTTONS });
      const update = async (body: object): Promise<void> => {
        const line = `PATCH /v1/conversations/${id}`;
        const { status, text } = await fixture.request(line, { token: ann.token, body });
        assert.equal(status, 200, text);
      };
      if (Object.keys(settings).length > 0)
        await update({
          settings: { history: 'all', send: 'all', add: 'admins', slowModeMs: 0, ...settings },
        });
      const call = (verb: string, { token }: TestUser, body: object): Promise<Reply> =>
        fixture.request(`POST /v1/conversations/${id}${verb}`, { token, body });
      const run = (who: TestUser, requestId: string = randomUUID()): Promise<Reply> =>
        call(':run', who, { userId: bot.userId, text: '/deploy', requestId });
      const act = async (who: TestUser): Promise<unknown[]> => {
        const press = `/messages/${String(question.json['sequence'])}:press`;
        const replies = [await call(press, who, { buttonId: 'yes' }), await run(who)];
        return replies.map((reply) => reply.json['reason'] ?? reply.status);
      };
      const header = () => ({
        ...{ timeMs: 0, key: parseId('cnv', id, 'id'), caller: SYSTEM_USER },
        requestId: newRawId(Date.now()),
      });
      const mute = (mutedUntilMs: number): Promise<void> =>
        broker.submit({
          kind: COMMAND_KIND.restrictUser,
          ...header(),
          user: bob.user,
          mutedUntilMs,
        });
      const close = (): Promise<void> =>
        broker.submit({ kind: COMMAND_KIND.setLifecycle, ...header(), state: 'closed' });
      const archive = (): Promise<void> => update({ archived: true });
      return { id, ann, bob, bot, act, run, mute, close, archive };
    }

    it('only while the member is not muted', async () => {
      const { ann, bob, bot, act, run, mute } = await setUp();
      const untilMs = Date.now() + 3_600_000;
      await mute(untilMs);
      assert.deepEqual(await act(bob), ['ROLE_REQUIRED', 'ROLE_REQUIRED']);
      assert.match((await run(bob)).text, RegExp(`"mutedUntilMs":"${untilMs}"`));
      assert.deepEqual(await fetchUpdates(bot), []);
      assert.deepEqual(await act(ann), [204, 204]);
      await mute(0);
      assert.deepEqual(await act(bob), [204, 204]);
    });

    for (const end of ['close', 'archive'] as const)
      it(`from nobody after "${end}"`, async () => {
        const group = await setUp();
        await group[end]();
        for (const who of [group.ann, group.bob])
          assert.deepEqual(await group.act(who), ['CONVERSATION_CLOSED', 'CONVERSATION_CLOSED']);
        assert.deepEqual(await fetchUpdates(group.bot), []);
      });

    it('again if it was delivered before the mute', async () => {
      const { bob, bot, run, mute } = await setUp();
      const requestId = randomUUID();
      await run(bob, requestId);
      await mute(Date.now() + 3_600_000);
      assert.equal((await run(bob, requestId)).status, 204);
      assert.equal((await fetchUpdates(bot)).length, 1);
    });

    it('in slow mode', async () => {
      const { id, bob, act } = await setUp({ slowModeMs: 60_000 });
      await sendMessage(id, bob, { text: { body: 'Hello' } });
      assert.deepEqual(await act(bob), [204, 204]);
    });

    it('where only admins write, except for a reader’s command', async () => {
      const { ann, bob, act } = await setUp({ send: 'admins' });
      assert.deepEqual(await act(bob), [204, 'ROLE_REQUIRED']);
      assert.deepEqual(await act(ann), [204, 204]);
    });
  });

  it('cannot read anything with a write-only token', async () => {
    const at = await createBotGroup();
    const { user, device } = at.bot;
    const writer = fixture.running.identity.issueToken({ user, device, scopes: ['send', 'bot'] });
    assert.equal((await sendMessage(at.id, writer, { text: { body: 'Done' } })).status, 201);
    const plain = { group_id: at.id, content: 'Done' };
    const sent = await fixture.request('POST /messages', { token: writer.token, body: plain });
    assert.equal(sent.status, 201);
    for (const line of [
      `GET /v1/conversations/${at.id}/messages`,
      'GET /messages',
      'GET /media',
      `GET /get-status?user_id=${at.ann.userId}`,
    ])
      assert.equal((await fixture.request(line, writer)).json['reason'], 'SCOPE_REQUIRED', line);
  });
});
