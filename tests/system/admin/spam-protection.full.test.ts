// @gate
/** Tests spam protection and the channel restrictions on a real server with two gateway threads. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { DAY } from '../../../core/units.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import {
  findRunningPostgres,
  formatPostgresUrl,
} from '../../../platform/postgres/embedded-postgres.ts';
import { Database } from '../../../platform/database/database.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { loadCurrentSdk, loadReleasedSdk, SdkDevice } from '../../compat/sdk-device.ts';
import type { Json } from '../../harness/users/rest-user.ts';
import { buildMessage, SpamFixture, SpamUser } from './spam-fixture.ts';

const CONTACTS = /mention 25 new people per day. Try again in 24 hours/;
const EVERYONE = buildMessage({ type: 'mention_all' });
const HERE = buildMessage({ type: 'mention_here' });

function mention(...userIds: string[]): Json {
  return buildMessage(...userIds.map((userId) => ({ type: 'mention', userId })));
}

function schedule(user: SpamUser, conversationId: string, message: Json): Promise<Json> {
  const dueTimeMs = Date.now() + DAY;
  return user.call('Schedule.Create', {
    requestId: randomUUID(),
    conversationId,
    message,
    dueTimeMs,
  });
}

function edit(
  user: SpamUser,
  { conversationId: to, sequence }: Json,
  message: Json,
): Promise<Json> {
  return user.call('Messages.Send', { to, body: { edit: { target: { sequence }, message } } });
}

describe('spam protection', () => {
  const fixture = new SpamFixture();
  const getPerson = (i: number): SpamUser => fixture.people[i] ?? assert.fail();

  async function runSql(text: string, user?: { userId: string }): Promise<void> {
    const url = formatPostgresUrl(findRunningPostgres(fixture.server.dataDir) ?? assert.fail());
    const database = new Database({ target: { url }, poolMax: 1 });
    const values = user === undefined ? [] : [toUuid('usr', user.userId)];
    try {
      await database.query({ name: '', text }, values);
    } finally {
      await database.stop();
    }
  }

  function passDay(user: { userId: string }): Promise<void> {
    return runSql(
      `update spam_counts set counted_at = counted_at - interval '24 hours' where user_id = $1`,
      user,
    );
  }

  async function signUpEstablished(): Promise<SpamUser> {
    const user = await fixture.signUp();
    await runSql(
      `update users set created_at = now() - interval '3 days' where user_id = $1`,
      user,
    );
    return user;
  }

  /** The user has contacted the first 25 people. */
  async function signUpAtLimit(): Promise<[SpamUser, string]> {
    const user = await fixture.signUp();
    return [user, await user.create(fixture.listIds(0, 25))];
  }

  before(async () => {
    await fixture.start(102);
    await fixture.parley('user-group', 'create', 'crew', getPerson(30).name);
  });
  after(() => fixture.server.remove());

  it('stops a script that messages everyone at once after 25 strangers, also after a crash', async () => {
    const script = await fixture.signUp();
    const contactAll = async (): Promise<number> => {
      const sends = fixture.listIds(0).map((id) => script.sendText(`direct:${id}`, 'Buy now'));
      const rejected = (await Promise.all(sends)).filter(({ status }) => Number(status) >= 300);
      for (const response of rejected) assert.match(JSON.stringify(response), CONTACTS);
      return sends.length - rejected.length;
    };
    assert.equal(await contactAll(), 25);
    await fixture.server.kill();
    await fixture.server.start();
    assert.equal(await contactAll(), 25);
    await passDay(script);
    assert.equal(await contactAll(), 50);
  });

  it('closes every other route to a stranger', async () => {
    const [user, group] = await signUpAtLimit();
    const stranger = getPerson(30);
    const { userId } = stranger;
    const direct = `direct:${userId}`;
    const small = await stranger.create([], { channel: true });
    await user.call('Channels.Join', { conversationId: small });
    const [userGroupId] = /ugr_\w+/.exec(JSON.stringify(await user.call('UserGroups.List'))) ?? [];
    const { sequence } = await stranger.send(fixture.general);
    const routes = {
      quote: () => user.send(fixture.general, { ...mention(userId), replyTo: sequence }),
      thread: () => user.send(fixture.general, { ...mention(userId), threadRoot: sequence }),
      group: () => user.create([userId]),
      channel: () => user.create([userId], { channel: true }),
      add: () => user.add(group, [userId]),
      groupDm: () => user.call('Conversations.OpenGroupDm', { userIds: fixture.listIds(30, 32) }),
      timer: () =>
        user.call('Conversations.Update', {
          conversationId: direct,
          conversation: { messageTimerMs: DAY },
        }),
      scheduled: () => schedule(user, direct, buildMessage()),
      mention: () => user.send(fixture.general, mention(userId)),
      edit: async () => edit(user, await user.send(fixture.general), mention(userId)),
      userGroup: () =>
        user.send(fixture.general, buildMessage({ type: 'mention_group', userGroupId })),
      smallChannel: () => user.send(small, HERE),
      replyToJoin: async () => {
        const joined = await fixture.signUp();
        const { head } = await user.call('Conversations.Get', { conversationId: fixture.general });
        return user.send(fixture.general, { ...mention(joined.userId), replyTo: head });
      },
    };
    for (const [name, route] of Object.entries(routes)) await assert.rejects(route, CONTACTS, name);
    await assert.rejects(user.send(fixture.general, EVERYONE), /under 3 days old/);
    await assert.rejects(
      user.call('Calls.Join', { participantId: randomUUID(), conversationId: direct }),
      /not_found/,
    );
    const { path } = await user.call('Bots.CreateHook', { conversationId: group, name: 'Hook' });
    const hook = new SpamUser(fixture.server.url, '');
    hook.token = String(path).slice('/hooks/'.length);
    await assert.rejects(hook.send(direct), /unauthenticated/);
  });

  it('makes a reply silent if it would notify too many strangers', async () => {
    const { general } = fixture;
    const user = await fixture.signUp();
    await user.create(fixture.listIds(0, 24));
    const post = async (person: number, message?: Json): Promise<unknown> =>
      (await getPerson(person).send(general, message))['sequence'];
    const isSilent = async (threadRoot: unknown): Promise<boolean> => {
      const { sequence } = await user.send(general, { ...buildMessage(), threadRoot });
      const page = await user.call('Messages.List', { conversationId: general, sequence });
      return JSON.stringify(page).includes('"silent":true');
    };
    const known = await post(80);
    assert.equal(await isSilent(known), false, 'the 25th stranger');
    assert.equal(await isSilent(await post(81)), true, 'the 26th stranger');
    assert.equal(await isSilent(known), false, 'a contact');
    assert.equal(await isSilent(await post(80, mention(getPerson(82).userId))), true, 'mentioned');
    await getPerson(83).call('Threads.Update', {
      conversationId: general,
      root: known,
      following: true,
    });
    assert.equal(await isSilent(known), true, 'a follower');
    const own = (await user.send(general))['sequence'];
    await post(84, { ...buildMessage(), threadRoot: own });
    assert.equal(await isSilent(own), false, 'someone who replied to the user');
    const outsider = await new SpamUser(fixture.server.url, 'outsider').signUp();
    await assert.rejects(
      outsider.send(general, { ...buildMessage(), threadRoot: own }),
      /CONVERSATION_UNKNOWN|NOT_A_MEMBER/,
    );
    await assert.rejects(isSilent(1_000_000), /MESSAGE_UNKNOWN/);
  });

  it('counts the members of a user group for an established account', async () => {
    const user = await signUpEstablished();
    await user.create([...fixture.listIds(0, 30), ...fixture.listIds(31, 101)]);
    const [userGroupId] = /ugr_\w+/.exec(JSON.stringify(await user.call('UserGroups.List'))) ?? [];
    const message = buildMessage({ type: 'mention_group', userGroupId });
    await assert.rejects(user.send(fixture.general, message), /100 new people/);
  });

  it('does not limit a new colleague’s first day', async () => {
    const user = await fixture.signUp();
    const team = fixture.listIds(0, 10);
    const channel = await getPerson(0).create([...team, user.userId], { channel: true });
    await user.send(fixture.general, mention(...fixture.listIds(8, 14)));
    await user.send(channel, HERE);
    for (const id of fixture.listIds(5, 20)) await user.send(`direct:${id}`);
    for (const at of [0, 6, 19])
      await user.call('Conversations.OpenGroupDm', { userIds: fixture.listIds(at, at + 3) });
    for (const isChannel of [false, false, true])
      await user.send(await user.create(team, { channel: isChannel }), EVERYONE);
    for (const person of fixture.people.slice(40, 70)) {
      await person.send(`direct:${user.userId}`);
      await user.send(`direct:${person.userId}`);
    }
  });

  it('lets a user at the limit reply, and reach the people they know', async () => {
    const [user, group] = await signUpAtLimit();
    await user.send(`direct:${getPerson(0).userId}`);
    await user.send(`direct:${user.userId}`);
    await getPerson(71).send(fixture.general, mention(user.userId));
    await user.send(`direct:${getPerson(71).userId}`);
    const { sequence } = await getPerson(71).send(fixture.general);
    for (const field of ['replyTo', 'threadRoot'])
      await user.send(fixture.general, { ...mention(getPerson(71).userId), [field]: sequence });
    // An admin's DM leaves no count, like one from before the protection was turned on.
    await fixture.admin.send(`direct:${user.userId}`);
    await user.send(`direct:${fixture.admin.userId}`);
    const add = (): Promise<boolean> =>
      user.add(group, [fixture.admin.userId]).then(
        () => true,
        () => false,
      );
    await waitFor(add, 'the DM to reach the directory');
  });

  it('does not use the table for messages in existing conversations', async () => {
    const user = await fixture.signUp();
    const { userId } = getPerson(0);
    const sendBoth = (): Promise<unknown> =>
      Promise.all([user.send(`direct:${userId}`), user.send(fixture.general)]);
    await sendBoth();
    await runSql('alter table spam_counts rename to hidden');
    try {
      await sendBoth();
      await assert.rejects(user.send(`direct:${getPerson(1).userId}`), /42P01/);
    } finally {
      await runSql('alter table hidden rename to spam_counts');
    }
  });

  it('limits members and conversations, and counts neither retries nor rejected requests', async () => {
    const user = await fixture.signUp();
    const members = fixture.listIds(0, 25);
    await assert.rejects(
      user.create(fixture.listIds(30, 56)),
      /25 new people per day. Choose fewer/,
    );
    await assert.rejects(user.create([], { name: 'general', channel: true }), /already exists/);
    const same = { requestId: randomUUID(), name: 'Same' };
    await Promise.all(Array.from({ length: 8 }, () => user.create(members, same)));
    for (let i = 1; i < 4; i++) await user.create(members);
    await assert.rejects(user.create(members.slice(0, 1)), /add 100 members per day/);
    for (let i = 4; i < 15; i++) await user.create([]);
    await assert.rejects(user.create([], { channel: true }), /15 groups and channels per day/);
    await user.add(await user.create(members, same), members);
  });

  it('gives an established account higher limits, and a bot none', async () => {
    const user = await signUpEstablished();
    const group = await user.create(fixture.listIds(0, 100));
    await assert.rejects(user.add(group, fixture.listIds(100)), /100 new people/);
    await user.send(fixture.general, EVERYONE);
    const bot = new SpamUser(fixture.server.url, 'helper');
    await fixture.parley('bot', 'add', bot.name);
    bot.token = /pbt_[\w-]+/.exec(await fixture.parley('bot', 'token', bot.name))?.[0] ?? '';
    await bot.create(fixture.listIds(0));
  });

  for (const version of ['current', 'released'])
    it(`fails only the rejected message in the outbox of the ${version} SDK`, async () => {
      const { url, root } = fixture.server;
      const sdk = await (version === 'current' ? loadCurrentSdk() : loadReleasedSdk(root));
      const device = await new SdkDevice(sdk, url).signUp(`sdk-${version}`);
      try {
        const { client } = device;
        const content = { text: { body: 'Hello' } };
        const group = client.createGroup({ name: 'Crew', members: fixture.listIds(0, 25) });
        await group.send(content).accepted;
        const rejected = client.direct(getPerson(30).userId).send(content);
        await assert.rejects(rejected.accepted, { reason: 'MESSAGE_REFUSED' });
        assert.match(JSON.stringify(rejected.state.get()), CONTACTS);
        await group.send(content).accepted;
        await passDay(device);
        rejected.retry();
        await waitFor(() => /SENT|STORED/.test(rejected.state.get().is), 'the retry');
      } finally {
        await device.stop();
      }
    });

  it('rejects an encrypted DM with the same explanation', async () => {
    await fixture.server.stop();
    await fixture.server.start({ PARLEY_ENCRYPTION: 'on' });
    const sdk = await loadCurrentSdk();
    const ana = await new SdkDevice(sdk, fixture.server.url).signUp('ana');
    const ben = await new SdkDevice(sdk, fixture.server.url).signUp('ben');
    try {
      const members = fixture.listIds(0, 25);
      await ana.client.call('Conversations.Create', {
        requestId: randomUUID(),
        name: 'Crew',
        members,
      });
      const direct = ana.client.direct(ben.userId);
      const rejected = direct.send({ text: { body: 'Hello' } });
      await assert.rejects(rejected.accepted, { reason: 'MESSAGE_REFUSED' });
      assert.match(JSON.stringify(rejected.state.get()), CONTACTS);
      await passDay(ana);
      rejected.retry();
      await ben.expectTexts(direct.id, ['Hello']);
      assert.equal(direct.info.get().encrypted, true);
    } finally {
      await Promise.all([ana.stop(), ben.stop()]);
    }
  });

  it('can be turned off while the server runs', async () => {
    await fixture.parley('settings', 'set', 'spamProtection=off');
    const user = await fixture.signUp();
    await user.create(fixture.listIds(0));
    await user.send(fixture.general, EVERYONE);
  });

  for (const allowed of ['established', 'admins'])
    it(`restricts channels and @channel to ${allowed}`, async () => {
      const restrict = (to: string): Promise<string> =>
        fixture.parley(
          'settings',
          'set',
          'spamProtection=off',
          `channelCreators=${to}`,
          `channelMentions=${to}`,
        );
      await restrict('everyone');
      const older = await signUpEstablished();
      const [user, permitted] =
        allowed === 'admins' ? [older, fixture.admin] : [await fixture.signUp(), older];
      const channel = await getPerson(0).create([user.userId, permitted.userId], { channel: true });
      const sameSend = { clientMessageId: randomUUID() };
      const sameChannel = { requestId: randomUUID(), name: allowed, channel: true };
      const earlier = await user.send(channel, EVERYONE, sameSend);
      const own = await user.create([], sameChannel);
      await schedule(user, channel, EVERYONE);
      await restrict(allowed);

      const convert = { conversationId: await user.create([]), conversation: { channel: true } };
      await assert.rejects(user.create([], { channel: true }), /create channels/);
      await assert.rejects(user.call('Conversations.Update', convert), /create channels/);
      const plain = await user.send(channel);
      for (const message of [EVERYONE, HERE, { ...EVERYONE, threadRoot: plain['sequence'] }])
        await assert.rejects(user.send(channel, message), /notify everyone/);
      await assert.rejects(edit(user, plain, EVERYONE), /notify everyone/);
      await assert.rejects(schedule(user, channel, HERE), /notify everyone/);
      await runSql(
        'update scheduled_items set due_at = now(), attempt_at = now() where user_id = $1',
        user,
      );
      const hasFailed = async (): Promise<boolean> =>
        JSON.stringify(await user.call('Schedule.List')).includes('notify everyone');
      await waitFor(hasFailed, 'the scheduled message to fail');
      assert.deepEqual((await user.call('Users.GetPermissions'))['denied'], [
        'create_channels',
        'mention_all',
      ]);

      assert.equal((await user.send(channel, EVERYONE, sameSend))['replayed'], true);
      assert.equal(await user.create([], sameChannel), own);
      await edit(user, earlier, EVERYONE);
      await user.send(own, EVERYONE);
      await permitted.send(channel, EVERYONE);
      await permitted.create([], { channel: true });
    });
});
