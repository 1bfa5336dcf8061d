// @no-rerun
// @covers services/team/scheduling
/** Tests that a scheduled message is sent once, or that its author learns why not, for each way in which it can fail. */
import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import type { ScheduledItem } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import { BUILT_IN, newApplicationUser } from '../../../core/rules/application.ts';
import { encodeId } from '../../../core/ids.ts';
import { SCHEDULE_OUTBOX_ID } from '../../../core/rules/schedule-outbox.ts';
import { deriveKeyedGroup } from '../../../core/rules/system-user.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { ApplicationsFixture } from '../applications/fixture.ts';
import { MediaClient } from '../../harness/users/media-client.ts';
import { ScheduleUser } from '../../harness/users/schedule-user.ts';
import type { Backend } from '../server-api/backend.ts';

const LATER_MS = Date.now() + 86_400_000;
const SETTINGS = { history: 'all', send: 'all', add: 'all', slowModeMs: 0 };

describe('a scheduled message', () => {
  let fixture: ApplicationsFixture;
  let backend: Backend;
  let ana: ScheduleUser;
  /** The send hook fails for a message with one of these texts. */
  const unanswered = new Set<string>();
  const hook = createServer(
    (request, response) =>
      void readText(request).then((body) => {
        response.statusCode = [...unanswered].some((text) => body.includes(text)) ? 500 : 200;
        response.setHeader('content-type', 'application/json').end('{"action":"allow"}');
      }),
  );

  const createUser = (): Promise<ScheduleUser> => new ScheduleUser(fixture.server).signIn('signUp');
  const change = (id: string, conversation: object): Promise<unknown> =>
    ana.call(`PATCH /v1/conversations/${id}`, {
      conversation,
      updateMask: Object.keys(conversation),
    });
  const setColumns = ({ itemId }: ScheduledItem, columns: string): Promise<unknown> =>
    fixture.runSql(`update scheduled_items set ${columns} where item_id = '${itemId}'`);
  const makeDue = (item: ScheduledItem): Promise<unknown> => setColumns(item, 'attempt_at = now()');
  const getReminderGroup = ({ userId }: ScheduleUser): string =>
    encodeId('cnv', deriveKeyedGroup(`parley:reminders:${userId}`));
  const waitForItem = (
    user: ScheduleUser,
    { itemId }: ScheduledItem,
    expected: string,
  ): Promise<unknown> =>
    waitFor(async () => {
      const item = (await user.list()).find((each) => each.itemId === itemId);
      return `${item?.state} ${item?.failureReason}` === expected;
    }, expected);
  const waitForNotice = (user: ScheduleUser, cause: RegExp): Promise<unknown> =>
    waitFor(async () => {
      const texts = await user.readTexts(getReminderGroup(user)).catch(() => []);
      return texts.some((text) => cause.test(text));
    }, `a notice with ${cause}`);
  /** Commits a message as a worker would. */
  const sendAsWorker = (
    user: ScheduleUser,
    id: string,
    body: string,
    clientSeq: number,
  ): Promise<unknown> =>
    user.call(`POST /v1/conversations/${id}/messages`, {
      ...{ outboxId: SCHEDULE_OUTBOX_ID, clientSeq, clientMessageId: randomUUID() },
      body: { message: { text: { body } } },
    });

  async function createMembership(): Promise<{ bo: ScheduleUser; group: string }> {
    const bo = await createUser();
    return { bo, group: await ana.createGroup([bo.userId]) };
  }

  before(async () => {
    await once(hook.listen(0, '127.0.0.1'), 'listening');
    const env = {
      PARLEY_SEND_HOOK_URL: `http://127.0.0.1:${(hook.address() as AddressInfo).port}`,
      PARLEY_SEND_HOOK_SECRET: `whsec_${btoa('x'.repeat(32))}`,
      PARLEY_SEND_HOOK_UNANSWERED: 'refuse',
    };
    fixture = await ApplicationsFixture.start(env);
    ({ backend } = await fixture.openBuiltIn());
    ana = await createUser();
  });
  after(async () => {
    await fixture.stop();
    hook.close();
  });

  const mute = (group: string, { userId }: ScheduleUser, untilMs: number): Promise<unknown> =>
    backend.call(`PUT conversations/parley:${group}/mutes/parley:${userId}`, { untilMs });
  const restrictions: [
    string,
    string,
    RegExp,
    (group: string, bo: ScheduleUser) => Promise<unknown>,
  ][] = [
    ['archived', 'CONVERSATION_CLOSED', /archived/, (group) => change(group, { archived: true })],
    [
      'closed',
      'CONVERSATION_CLOSED',
      /closed/,
      (group) => ana.call(`DELETE /v1/conversations/${group}`),
    ],
    [
      'for announcements',
      'ROLE_REQUIRED',
      /only owners/,
      (group) => change(group, { settings: { ...SETTINGS, send: 'admins' } }),
    ],
    ['muting its author', 'ROLE_REQUIRED', /muted/, (group, bo) => mute(group, bo, LATER_MS + 1)],
  ];
  for (const [name, reason, cause, restrict] of restrictions)
    it(`is rejected in a group that is ${name}, and fails with a notice if that happens later`, async () => {
      const { bo, group } = await createMembership();
      const item = await bo.schedule(group, 'early', LATER_MS);
      await restrict(group, bo);
      await assert.rejects(bo.schedule(group, 'late', LATER_MS), cause);
      await assert.rejects(bo.call(`PATCH /v1/scheduled/${item.itemId}`, { dueTimeMs: 1 }), cause);
      await makeDue(item);
      await waitForItem(bo, item, `failed ${reason}`);
      await waitForNotice(bo, cause);
    });

  it('passes damaged rows in its conversation, which the metrics count', async () => {
    const user = await createUser();
    const id = await user.createGroup();
    const rejected = await user.schedule(id, 'rejected', LATER_MS);
    const undecodable = await user.schedule(id, 'undecodable', LATER_MS);
    const healthy = await user.schedule(id, 'healthy', LATER_MS);
    await fixture.runSql(`alter table scheduled_items add constraint damage
      check (state <> 'sending' or item_id <> '${rejected.itemId}')`);
    try {
      await setColumns(undecodable, `encrypted = 'damaged'`);
      for (const item of [rejected, undecodable, healthy]) await makeDue(item);
      await waitFor(async () => (await user.readTexts(id)).includes('healthy'), 'the last message');
      const metrics = await (await fetch(`${fixture.server.url}/metrics`)).text();
      assert.match(
        metrics,
        /^parley_job_failures_total\{task="sending scheduled messages"\} [1-9]/m,
      );
    } finally {
      await fixture.runSql(`delete from scheduled_items where item_id = '${undecodable.itemId}'`);
      await fixture.runSql('alter table scheduled_items drop constraint damage');
    }
    await waitFor(async () => (await user.readTexts(id)).includes('rejected'), 'the retry');
  });

  it('is accepted during a mute that ends in time, but not as a reply to a missing message', async () => {
    const { bo, group } = await createMembership();
    await mute(group, bo, LATER_MS - 1);
    await bo.schedule(group, 'afterwards', LATER_MS);
    const message = { text: { body: 'reply' }, threadRoot: 99 };
    await assert.rejects(
      bo.create({ conversationId: group, message, dueTimeMs: LATER_MS }),
      /MESSAGE_UNKNOWN/,
    );
  });

  it('can be addressed as direct:usr_…, also to start the conversation', async () => {
    const bo = await createUser();
    const to = `direct:${bo.userId}`;
    const { conversationId } = await ana.schedule(to, 'first', 1);
    await ana.waitUntilSent();
    await ana.schedule(to, 'second', 1);
    await ana.create({ conversationId: to, sequence: 1, dueTimeMs: 1 });
    await ana.waitUntilSent();
    assert.deepEqual(await bo.readTexts(conversationId), ['first', 'second']);
    await ana.call(`GET /v1/activity?conversationId=${to}`);
    await ana.call(`POST /v1/conversations/${to}/call/join`, {
      participantId: randomUUID(),
      startSequence: 2,
    });
    await assert.rejects(
      ana.schedule(
        `direct:${encodeId('usr', newApplicationUser(BUILT_IN, Date.now()))}`,
        'nobody',
        1,
      ),
      /USER_UNKNOWN/,
    );
  });

  it('starts a DM for an application’s user only with the permission, and only inside the application', async () => {
    const shop = await fixture.createApplication('shop');
    const [buyer, seller] = [await shop.signIn('buyer'), await shop.signIn('seller')];
    const schedule = (userId: string): Promise<ScheduledItem> =>
      buyer.call('POST /v1/scheduled', {
        ...{ requestId: randomUUID(), conversationId: `direct:${userId}`, dueTimeMs: LATER_MS },
        message: { text: { body: 'hello' } },
      });
    await shop.grant('schedule');
    await assert.rejects(schedule(seller.userId), /start_dms/);
    await shop.grant('schedule', 'start_dms');
    await assert.rejects(schedule(ana.userId), /USER_UNKNOWN/);
    await assert.rejects(ana.schedule(`direct:${buyer.userId}`, 'hello', 1), /USER_UNKNOWN/);
    const item = await schedule(seller.userId);
    await shop.grant('schedule');
    await makeDue(item);
    await waitFor(
      async () => JSON.stringify(await buyer.call('GET /v1/scheduled')).includes('start_dms'),
      'the failure',
    );
  });

  it('fails with a notice if its conversation was encrypted or its device was removed', async () => {
    const bo = await createUser();
    await backend.call('PUT conversations/secret', { members: [{ user: `parley:${bo.userId}` }] });
    const group = encodeId('cnv', deriveKeyedGroup('secret'));
    const item = await bo.schedule(group, 'plaintext', LATER_MS);
    await backend.call('PUT conversations/secret', { encryption: 'mls' });
    await makeDue(item);
    await waitForNotice(bo, /encrypted/);
    const fromLostPhone = await bo.schedule(await bo.createGroup(), 'stolen', LATER_MS);
    const { devices } = await bo.call<{ devices: { deviceId: string }[] }>('GET /v1/devices');
    await bo.signIn('logIn');
    await bo.call(`DELETE /v1/devices/${devices[0]?.deviceId}`);
    await makeDue(fromLostPhone);
    await waitForNotice(bo, /was revoked/);
  });

  it('joins its thread after the first message was deleted', async () => {
    const group = await ana.createGroup();
    await ana.send(group, { message: { text: { body: 'root' } } });
    await ana.send(group, { message: { text: { body: 'one' }, threadRoot: 2 } });
    const message = { text: { body: 'two' }, threadRoot: 2 };
    const item = await ana.create({ conversationId: group, message, dueTimeMs: LATER_MS });
    await ana.send(group, { delete: { target: { sequence: 2 } } });
    await makeDue(item);
    await ana.waitUntilSent();
    assert.deepEqual((await ana.readMessages(group)).at(-1)?.content?.message, message);
  });

  it('holds its file after the reference expires, and fails with a notice if the file is deleted', async () => {
    const { bo, group } = await createMembership();
    const files = new MediaClient(fixture.server, bo.token, bo.userId);
    const mediaId = await files.upload(randomBytes(100), { mimeType: 'application/octet-stream' });
    await files.waitForProcessed(mediaId);
    const request = {
      conversationId: group,
      message: { attachments: [{ mediaId }] },
      dueTimeMs: LATER_MS,
    };
    const [kept, lost] = [await bo.create(request), await bo.create(request)];
    const id = `'${toUuid('med', mediaId)}'`;
    await fixture.runSql(`delete from media_uses where media_id = ${id}`);
    assert.equal(
      (await fixture.runSql(`select from scheduled_items where ${id} = any(media_ids)`)).length,
      2,
    );
    await makeDue(kept);
    await waitFor(async () => (await ana.readMessages(group)).length === 1, 'the message');
    await ana.call(`GET /v1/media/${mediaId}`);
    await bo.call(`DELETE /v1/media/${mediaId}`);
    await makeDue(lost);
    await waitForNotice(bo, /file was not found/);
  });

  it('waits for slow mode, shows that, and is not overtaken', async () => {
    const { bo, group } = await createMembership();
    await change(group, { settings: { ...SETTINGS, slowModeMs: 3_600_000 } });
    await bo.send(group, { message: { text: { body: 'live' } } });
    const first = await bo.schedule(group, 'first', 1);
    await waitForItem(bo, first, 'pending SLOW_MODE');
    await change(group, { settings: SETTINGS });
    await bo.schedule(group, 'second', 1);
    await bo.schedule(await bo.createGroup(), 'elsewhere', 1);
    await waitFor(async () => (await bo.list()).length <= 2, 'a later item');
    await makeDue(first);
    await bo.waitUntilSent();
    assert.deepEqual(await bo.readTexts(group), ['live', 'first', 'second']);
  });

  it('is not sent again if a node that lost its claim commits it during a retry', async () => {
    const { bo, group } = await createMembership();
    const item = await bo.schedule(group, 'slow node', LATER_MS);
    const clientSeq = Date.now() * 1000;
    unanswered.add('slow node');
    await setColumns(item, `state = 'sending', client_seq = ${clientSeq}, attempt_at = now()`);
    await waitFor(async () => (await bo.list())[0]?.failureReason, 'a failed attempt');
    await waitFor(
      () => sendAsWorker(bo, group, 'late commit', clientSeq).catch(() => false),
      'the hook',
    );
    unanswered.clear();
    await makeDue(item);
    await bo.waitUntilSent();
    assert.deepEqual(await bo.readTexts(group), ['late commit']);
  });

  it('is sent after the clock moved back, and after a restore repeats a number that others have passed', async () => {
    const { bo, group } = await createMembership();
    const ahead = await bo.schedule(group, 'ahead', LATER_MS);
    await setColumns(
      ahead,
      `state = 'sending', client_seq = ${LATER_MS * 1000}, attempt_at = now()`,
    );
    await bo.waitUntilSent();
    await bo.schedule(group, 'corrected', 1);
    await bo.waitUntilSent();
    const repeated = await bo.schedule(group, 'repeated', LATER_MS);
    await setColumns(repeated, `client_seq = -${Date.now() * 1000}`);
    // The log may have a repeated item, so an edit could send it twice.
    await assert.rejects(
      bo.call(`PATCH /v1/scheduled/${repeated.itemId}`, { dueTimeMs: 1 }),
      /VERSION_CONFLICT/,
    );
    await assert.rejects(bo.call(`DELETE /v1/scheduled/${repeated.itemId}`), /VERSION_CONFLICT/);
    await makeDue(repeated);
    await bo.waitUntilSent();
    assert.deepEqual(await bo.readTexts(group), ['ahead', 'corrected', 'repeated']);
  });

  it('fails with a notice if the log is ahead of the database', async () => {
    const { bo, group } = await createMembership();
    await sendAsWorker(bo, group, 'ahead', LATER_MS * 1000);
    await bo.schedule(group, 'behind', 1);
    await waitForNotice(bo, /clock/);
  });

  /** Returns a function that takes the user's items back to their present state, as a failover to a lagging standby does. */
  async function saveItems({ userId }: ScheduleUser): Promise<() => Promise<unknown>> {
    const own = `scheduled_items where user_id = '${toUuid('usr', userId)}'`;
    await fixture.runSql(`create table saved_items as select * from ${own}`);
    return async () => {
      await fixture.runSql(`delete from ${own}`);
      await fixture.runSql('insert into scheduled_items select * from saved_items');
      await fixture.runSql('drop table saved_items');
    };
  }
  const makeAllDue = ({ userId }: ScheduleUser): Promise<unknown> =>
    fixture.runSql(`update scheduled_items set attempt_at = created_at, due_at = created_at
      where state = 'pending' and user_id = '${toUuid('usr', userId)}'`);

  it('is not sent again after the database went back in time, also beyond the send window', async () => {
    const { bo, group } = await createMembership();
    const texts = Array.from({ length: 34 }, (_, i) => `message ${i}`);
    const canceled = await bo.schedule(group, 'not in the log', LATER_MS);
    for (const text of texts) await bo.schedule(group, text, LATER_MS);
    const edited = await bo.schedule(group, 'edited', LATER_MS);
    await bo.create({ conversationId: group, sequence: 1, dueTimeMs: LATER_MS });
    const goBack = await saveItems(bo);
    await bo.call(`DELETE /v1/scheduled/${canceled.itemId}`);
    await bo.call(`PATCH /v1/scheduled/${edited.itemId}`, { dueTimeMs: LATER_MS + 1 });
    await makeAllDue(bo);
    await bo.waitUntilSent();
    await bo.send(group, { delete: { target: { sequence: 2 } } });
    await goBack();
    await makeAllDue(bo);
    await bo.waitUntilSent();
    assert.deepEqual(await bo.readTexts(group), [...texts.slice(1), 'edited', 'not in the log']);
    assert.equal((await bo.readTexts(getReminderGroup(bo))).length, 1);
  });

  it('fails with a notice if the database went back in time and the history that would show it is gone', async () => {
    const bo = await createUser();
    const group = encodeId('cnv', deriveKeyedGroup('cleared'));
    const create = (): Promise<unknown> =>
      backend.call('PUT conversations/cleared', { members: [{ user: `parley:${bo.userId}` }] });
    await create();
    const items = [
      await bo.schedule(group, 'a', LATER_MS),
      await bo.schedule(group, 'b', LATER_MS),
    ];
    const goBack = await saveItems(bo);
    await makeAllDue(bo);
    await bo.waitUntilSent();
    await backend.call('DELETE conversations/cleared');
    await create();
    await goBack();
    await makeAllDue(bo);
    for (const item of items) await waitForItem(bo, item, 'failed TOO_OLD');
    await waitForNotice(bo, /may have been sent/);
    assert.deepEqual(await bo.readTexts(group), []);
  });

  it('leaves a notice for a disabled author, and keeps a rejected notice for a retry', async () => {
    const { bo, group } = await createMembership();
    const user = `user_id = '${toUuid('usr', bo.userId)}'`;
    const first = await bo.schedule(group, 'first', LATER_MS);
    const second = await bo.schedule(group, 'second', LATER_MS);
    await fixture.runSql(`update users set suspended_at = now() where ${user}`);
    await makeDue(first);
    await waitForNotice(bo, /disabled/);
    await backend.call(`POST conversations/parley:${getReminderGroup(bo)}/close`, {});
    await makeDue(second);
    const postponed = `select from scheduled_items
      where kind = 'notice' and ${user} and attempt_at > now() + interval '10 minutes'`;
    await waitFor(async () => (await fixture.runSql(postponed)).length > 0, 'the rejected notice');
  });

  it('is sent once after a kill, although 64 other outboxes were used before the retry', async () => {
    const { bo, group } = await createMembership();
    await fixture.runSql(
      `alter table scheduled_items add constraint hold check (state <> 'sent') not valid`,
    );
    const item = await bo.schedule(group, 'once', 1);
    await waitFor(async () => (await bo.readTexts(group)).length > 0, 'the commit');
    await fixture.server.killAll();
    await fixture.server.start();
    for (let i = 0; i < 64; i++)
      await bo.call(`POST /v1/conversations/${group}/messages`, {
        ...{ outboxId: randomUUID(), clientSeq: 1, clientMessageId: randomUUID() },
        body: { reaction: { target: { sequence: 2 }, emoji: '👍', op: 'add' } },
      });
    await fixture.runSql('alter table scheduled_items drop constraint hold');
    await makeDue(item);
    await bo.waitUntilSent();
    assert.deepEqual(await bo.readTexts(group), ['once']);
  });
});
