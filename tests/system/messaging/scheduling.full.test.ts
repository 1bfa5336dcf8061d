// @no-rerun
// @covers services/team/scheduling
/** Tests scheduled messages and reminders against a real server, including a kill in each phase of a send. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { type Message, parseReminder, type ScheduledItem } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { encodeId } from '../../../core/ids.ts';
import { deriveKeyedGroup } from '../../../core/rules/system-user.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { ScheduleUser } from '../../harness/users/schedule-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const server = new ServerUnderTest();
const LATER_MS = Date.now() + 86_400_000;
const createUser = (): Promise<ScheduleUser> => new ScheduleUser(server).signIn('signUp');

async function runSql(sql: string): Promise<unknown[]> {
  const connection = findRunningPostgres(server.dataDir) ?? assert.fail();
  const client = new pg.Client({ ...connection, password: connection.password.reveal() });
  await client.connect();
  try {
    return (await client.query<object>(sql)).rows;
  } finally {
    await client.end();
  }
}

function makeDue({ itemId }: ScheduledItem): Promise<unknown> {
  return runSql(`update scheduled_items set attempt_at = now() where item_id = '${itemId}'`);
}

function getReminderGroup({ userId }: ScheduleUser): string {
  return encodeId('cnv', deriveKeyedGroup(`parley:reminders:${userId}`));
}

async function waitForReminders(user: ScheduleUser, count: number): Promise<Message[]> {
  const read = (): Promise<Message[]> => user.readMessages(getReminderGroup(user)).catch(() => []);
  await waitFor(async () => (await read()).length >= count, 'reminders');
  return read();
}

describe('scheduled messages and reminders', () => {
  let onStall: (() => void) | undefined;
  const hook = createServer(
    (request, response) =>
      void readText(request).then((body) => {
        if (onStall && body.includes('stalled')) return onStall();
        response.setHeader('content-type', 'application/json');
        response.end(
          JSON.stringify(
            body.includes('forbidden')
              ? { action: 'refuse', text: 'Not here' }
              : { action: 'allow' },
          ),
        );
      }),
  );
  const start = (): Promise<void> =>
    server.start({
      PARLEY_SEND_HOOK_URL: `http://127.0.0.1:${(hook.address() as AddressInfo).port}`,
      PARLEY_SEND_HOOK_SECRET: `whsec_${btoa('x'.repeat(32))}`,
      PARLEY_SEND_HOOK_UNANSWERED: 'refuse',
    });
  let ana: ScheduleUser;

  before(async () => {
    await once(hook.listen(0, '127.0.0.1'), 'listening');
    await start();
    ana = await createUser();
  });
  after(async () => {
    await server.remove();
    hook.close();
  });

  it('sends once after a kill before the claim, before the commit, and after the commit', async () => {
    const bo = await createUser();
    const [first, second] = [await ana.createGroup([bo.userId]), await ana.createGroup()];
    // The constraint holds items at the point where the log has them but the database does not know it.
    await runSql(
      `alter table scheduled_items add constraint hold check (state <> 'sent') not valid`,
    );
    await bo.schedule(first, 'committed', 1);
    await waitFor(async () => (await ana.readTexts(first)).length === 1, 'the commit');
    await ana.create({ conversationId: first, sequence: 2, dueTimeMs: 1 });
    await waitForReminders(ana, 1);
    // The retry must find the earlier commit, although the send would now be rejected.
    await ana.call(`DELETE /v1/conversations/${first}/members/${bo.userId}`);
    await ana.schedule(second, 'unclaimed', LATER_MS);
    const stalled = new Promise<void>((resolve) => (onStall = resolve));
    await ana.schedule(second, 'stalled', 1);
    await stalled;
    await server.killAll();
    onStall = undefined;
    await start();
    await runSql('alter table scheduled_items drop constraint hold');
    assert.equal(
      (
        await runSql(
          `update scheduled_items set attempt_at = attempt_at - interval '30 days' where attempt_at is not null returning 1`,
        )
      ).length,
      4,
    );
    await Promise.all([ana.waitUntilSent(), bo.waitUntilSent()]);
    assert.deepEqual(await ana.readTexts(first), ['committed']);
    assert.deepEqual(await ana.readTexts(second), ['stalled', 'unclaimed']);
    assert.equal((await waitForReminders(ana, 1)).length, 1);
  });

  it('either cancels or sends an item when the two race', async () => {
    const group = await ana.createGroup();
    const expected: string[] = [];
    for (let i = 0; i < 12; i++) {
      const path = `/v1/scheduled/${(await ana.schedule(group, `race ${i}`, LATER_MS)).itemId}`;
      const sending = ana.call(`PATCH ${path}`, { dueTimeMs: 1 }).catch(() => undefined);
      if (i % 2 === 0) await sending;
      await ana.call(`DELETE ${path}`).catch(() => expected.push(`race ${i}`));
      await sending;
    }
    await ana.waitUntilSent();
    assert.deepEqual(await ana.readTexts(group), expected);
  });

  it('keeps the text and reports the cause when a check fails at send time', async () => {
    const bo = await createUser();
    const [left, own] = [await ana.createGroup([bo.userId]), await bo.createGroup()];
    const { conversationId: direct } = await bo.send(`direct:${ana.userId}`, {
      message: { text: { body: 'hi' } },
    });
    const expectFailure = async (
      id: string,
      body: string,
      reason: string,
      change?: () => Promise<unknown>,
    ): Promise<void> => {
      const item = await bo.schedule(id, body, LATER_MS);
      await change?.();
      await makeDue(item);
      const failed = await waitFor(
        async () =>
          (await bo.list()).find(
            ({ itemId, state }) => itemId === item.itemId && state === 'failed',
          ),
        reason,
      );
      assert.deepEqual([failed.failureReason, failed.message?.text?.body], [reason, body]);
    };
    await expectFailure(own, 'forbidden', 'MESSAGE_REFUSED');
    await expectFailure(left, 'removed', 'NOT_A_MEMBER', () =>
      ana.call(`DELETE /v1/conversations/${left}/members/${bo.userId}`),
    );
    await expectFailure(direct, 'blocked', 'BLOCKED', () =>
      ana.call(`PUT /v1/contacts/${bo.userId}`, { state: 'blocked' }),
    );
    await waitForReminders(bo, 3);
    // This keeps the session, so that only the account check can reject the message.
    await expectFailure(own, 'disabled', 'ACCOUNT_SUSPENDED', () =>
      runSql(`update users set suspended_at = now() where user_id = '${toUuid('usr', bo.userId)}'`),
    );
    assert.deepEqual(await bo.readTexts(own), []);
  });

  it('holds back a revoked session’s message until another session confirms it', async () => {
    const bo = await createUser();
    const group = await bo.createGroup();
    const item = await bo.schedule(group, 'held', LATER_MS);
    const revoked = bo.sessionId;
    await bo.signIn('logIn');
    await bo.call(`DELETE /v1/auth/sessions/${revoked}`);
    assert.equal((await bo.list())[0]?.failureReason, 'SESSION_REVOKED');
    await makeDue(item);
    await waitForReminders(bo, 1);
    assert.deepEqual(await bo.readTexts(group), []);
    await bo.call(`PATCH /v1/scheduled/${item.itemId}`, { dueTimeMs: 1 });
    await bo.waitUntilSent();
    assert.deepEqual(await bo.readTexts(group), ['held']);
  });

  it('delivers only a pointer as a reminder, also after the user left the Reminders group', async () => {
    const bo = await createUser();
    const pointer = { conversationId: await bo.createGroup(), sequence: 2 };
    await bo.send(pointer.conversationId, { message: { text: { body: 'secret' } } });
    for (const count of [1, 2]) {
      await bo.create({ ...pointer, dueTimeMs: 1 });
      const [reminder] = await waitForReminders(bo, count);
      assert.deepEqual(parseReminder(reminder?.content?.message ?? {}), pointer);
      assert.doesNotMatch(JSON.stringify(reminder), /secret/);
      await bo.call(`DELETE /v1/conversations/${getReminderGroup(bo)}/members/${bo.userId}`);
    }
  });

  it('limits items, encrypts them at rest, and erases them with the account', async () => {
    const bo = await createUser();
    const group = await bo.createGroup();
    const own = `from scheduled_items where user_id = '${toUuid('usr', bo.userId)}'`;
    for (let i = 0; i < 8; i++) await bo.schedule(group, `secret${'€'.repeat(7_900)}`, LATER_MS);
    assert.deepEqual(await runSql(`select 1 ${own} and encrypted like '%secret%'`), []);
    assert.equal((await bo.list()).length, 8);
    await runSql(`insert into scheduled_items (user_id, item_id, kind, conversation_id, lane, due_at, sequence)
      select user_id, gen_random_uuid(), 'reminder', conversation_id, lane, due_at, generate_series(1, 24) ${own}`);
    await assert.rejects(bo.schedule(group, 'one more', LATER_MS), /QUOTA_EXCEEDED/);
    await bo.call('DELETE /v1/users/me', { password: bo.password, messages: 'keep' });
    await waitFor(async () => (await runSql(`select 1 ${own}`)).length === 0, 'the erasure');
  });
});
