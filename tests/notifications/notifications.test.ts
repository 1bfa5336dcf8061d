/**
 * Compares counts, Threads, Activity, push and the SDK with the reference model. Each seed first sends commands in
 * batches, with restarts of the store. In some seeds, a client then connects and watches one action at a time.
 */
import assert from 'node:assert/strict';
import { followedThreads, openNotifications, type Client, type Notifications } from '@parley/sdk';
import { describe, it } from 'mocha';
import { unreadReplies } from '@parley/sdk/internal';
import {
  countActivity,
  getTitleCount,
  selectHeldCounts,
} from '../../clients/web/src/unread/counts.ts';
import { applyPush } from '../../clients/web/src/worker/push-badge.ts';
import { sameBytes } from '../../core/bytes.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { encodeId } from '../../core/ids.ts';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { deriveSeeds } from '../../core/testing/test-seed.ts';
import type { Plain } from '../../proto/codec.ts';
import * as link from '../../proto/gen/parley/broker/v1/link_pb.ts';
import {
  ListActivityResponseSchema,
  type ListActivityResponse,
} from '../../proto/gen/parley/client/v1/notifications_pb.ts';
import {
  GetThreadRequestSchema,
  GetThreadResponseSchema,
} from '../../proto/gen/parley/client/v1/threads_pb.ts';
import { DEFAULT_SETTINGS } from '../../services/push/account-settings.ts';
import { decide } from '../../services/push/decision.ts';
import { getRelevance, isUnread } from '../../services/push/relevance.ts';
import { checkAppList } from './app-list.ts';
import { isInTimeline, OBSERVER } from './reference-model.ts';
import { getProbeDm, getRawId, KEYWORDS, Scenario, USERS } from './scenario.ts';
import { checkScreenCounts } from './screen-counts.ts';

const NOTICES = {
  method: 'Link.Notices',
  request: link.NoticesQuerySchema,
  response: link.NoticesAnswerSchema,
} as const;
const ACTIVITY = {
  method: 'Link.Activity',
  request: link.ActivityQuerySchema,
  response: ListActivityResponseSchema,
} as const;
const THREADS = {
  method: 'Link.Threads',
  request: link.ThreadsQuerySchema,
  response: link.ThreadsAnswerSchema,
} as const;
const THREAD = {
  method: 'Threads.Get',
  request: GetThreadRequestSchema,
  response: GetThreadResponseSchema,
} as const;
/** A notice may omit older messages. */
const NOTICE_ROWS = 16;
/**
 * Covers the client's delay before it loads Activity, and the store's recount. The recount needs five ticks of a timer,
 * which ticks only once for each 500 ms jump of the world's clock.
 */
const CLIENT_DELAY_MS = 2_500;
const FLUSH_MS = 1_500;
const BATCHES = 6;
const WATCHED_ACTIONS = 24;
/** Overrides the number of seeds, and gives every seed a client. */
const SCREEN_SEEDS = Number(process.env['SCREEN_MODEL_SEEDS'] ?? 0);

interface Device {
  readonly client: Client;
  readonly notifications: Notifications;
  readonly alerts: number[];
  /** `@here` is unread only in these messages, which arrived while the device was connected. */
  readonly liveHere: Set<number>;
}

function getKeywords({ model }: Scenario, user: number): string[] {
  return model.getUser(user).usesKeyword ? [...KEYWORDS] : [];
}

function listActivity(
  scenario: Scenario,
  user: number,
  ifChangedAfter = 0,
): Promise<Plain<ListActivityResponse>> {
  const query = {
    conversationId: encodeId('cnv', scenario.id),
    keywords: getKeywords(scenario, user),
    limit: 200,
    ifChangedAfter,
  };
  return scenario.world.query(getRawId(user), ACTIVITY, query);
}

async function checkStore(scenario: Scenario): Promise<void> {
  const { world, model, id, head } = scenario;
  const conversations = Array.from({ length: Math.ceil(head / NOTICE_ROWS) }, (_, i) => ({
    conversation: id,
    after: i * NOTICE_ROWS,
    through: (i + 1) * NOTICE_ROWS,
  }));
  const { notices } = await world.query(NO_ID, NOTICES, { conversations });
  const members = [...USERS.keys()].filter((user) => model.getUser(user).isMember);
  for (const user of members) checkNotices(scenario, user, notices);
  const user = scenario.pick(members);
  await Promise.all([checkActivity(scenario, user), checkThreads(scenario, user)]);
}

function checkNotices(
  scenario: Scenario,
  user: number,
  notices: readonly Plain<link.Notice>[],
): void {
  const { model, world } = scenario;
  const member = notices[0]?.members.find((each) => sameBytes(each.user, getRawId(user)));
  assert.ok(member !== undefined);
  const counts = { unread: member.unreadCount, mentions: member.mentionCount };
  assert.deepEqual(counts, model.countUnread(user, 'server'), `the counts of user ${user}`);
  const { accountLevel: level } = model.getUser(user);
  const settings = { ...DEFAULT_SETTINGS, level, keywords: getKeywords(scenario, user) };
  const audience = { member, settings, isOnline: user === OBSERVER };
  const nowMs = world.node.time.nowMs();
  const pushed = notices.flatMap((notice) =>
    notice.messages.filter((message) => {
      const { sequence, timeMs, senderUserId } = message;
      if (senderUserId === encodeId('usr', member.user)) return false;
      const { isMention, ...state } = getRelevance(notice, message, audience, nowMs);
      const reader = {
        ...state,
        isUnread: isUnread(notice, message, member),
        deliveredThrough: 0,
        live: [],
        isBlocked: false,
      };
      return decide({ sequence, timeMs, isMention }, reader, 'phone', nowMs).is === 'push';
    }),
  );
  const expected = model.listIncoming(user).filter((each) => model.notifies(user, each, 'server'));
  assert.deepEqual(toSequences(pushed), toSequences(expected), `the pushes to user ${user}`);
}

async function checkActivity(scenario: Scenario, user: number): Promise<void> {
  const { model } = scenario;
  const { items } = await listActivity(scenario, user);
  const expected = model.listIncoming(user).flatMap((message) => {
    const reason = model.getReason(user, message, 'server');
    return reason === undefined
      ? []
      : `${message.sequence} ${reason} ${model.isRead(user, message)}`;
  });
  const found = items
    .filter(({ kind }) => kind !== 'reaction')
    .map(({ sequence, kind, messageRead }) => `${sequence} ${kind} ${messageRead}`);
  assert.deepEqual(found.reverse(), expected, `the Activity of user ${user}`);
}

async function checkThreads({ world, model, id }: Scenario, user: number): Promise<void> {
  const raw = getRawId(user);
  const { threads, unreadThreads } = await world.query(raw, THREADS, {
    conversations: id,
    limit: 100,
  });
  const found = await Promise.all(
    threads
      .toSorted((a, b) => a.root - b.root)
      .map(async ({ root }) => {
        const page = await world.query(raw, THREAD, {
          conversationId: encodeId('cnv', id),
          root,
          limit: 1,
        });
        return [root, page.root?.thread?.unreadCount];
      }),
  );
  const expected = model.listThreads(user);
  assert.deepEqual(found, expected, `the threads of user ${user}`);
  assert.equal(unreadThreads, expected.filter(([, unread]) => unread > 0).length);
}

async function connectDevice(scenario: Scenario): Promise<Device> {
  const { world, model } = scenario;
  const settings = {
    level: model.getUser(OBSERVER).accountLevel,
    keywords: getKeywords(scenario, OBSERVER),
  };
  world.accounts.handlers = {
    'Notifications.GetSettings': () => Promise.resolve(settings),
    'Notifications.ListActivity': (request: {
      conversationId?: string;
      ifChangedAfter?: number;
    }) =>
      model.getUser(OBSERVER).isMember &&
      request.conversationId !== encodeId('cnv', getProbeDm(getRawId(OBSERVER)))
        ? listActivity(scenario, OBSERVER, request.ifChangedAfter)
        : Promise.resolve({}),
  };
  const { client, host } = await world.connect(getRawId(OBSERVER));
  const alerts: number[] = [];
  const notifications = openNotifications(client, {
    host,
    onAlert: ({ conversationId, sequence }) =>
      conversationId === encodeId('cnv', scenario.id) && alerts.push(sequence),
  });
  followedThreads(client).subscribe(() => undefined);
  unreadReplies(client).subscribe(() => undefined);
  await scenario.settle(2 * CLIENT_DELAY_MS);
  return { client, notifications, alerts, liveHere: new Set() };
}

function checkDevice(
  { model, id, probes }: Scenario,
  { client, notifications, liveHere }: Device,
): void {
  const counts = model.countUnread(OBSERVER, 'device');
  if (model.getUser(OBSERVER).isMember) {
    const { unread, mentions } = client.conversation(encodeId('cnv', id)).info.get();
    assert.deepEqual({ unread, mentions }, counts, 'the client’s counts');
  }
  const items = model.listIncoming(OBSERVER).flatMap((message) => {
    const reason = model.getReason(OBSERVER, message, 'device');
    const isAddressed = reason === 'here' ? liveHere.has(message.sequence) : reason !== undefined;
    return isAddressed && !model.isRead(OBSERVER, message, 'device') ? { ...message, reason } : [];
  });
  const found = notifications.activity
    .get()
    .items.filter((item) => item.isUnread && item.kind !== 'reaction');
  assert.deepEqual(
    found.map(({ sequence, kind }) => `${sequence} ${kind}`).sort(),
    items.map(({ sequence, reason }) => `${sequence} ${reason}`).sort(),
    'the client’s unread Activity',
  );
  const totals = {
    all: counts.unread + items.filter((item) => !isInTimeline(item)).length,
    mentions:
      counts.mentions +
      items.filter((item) => !isInTimeline(item) || item.reason !== 'mention').length,
  };
  assert.equal(
    countActivity(notifications.activity.get().items.filter(({ kind }) => kind !== 'reaction')),
    new Set(items.map(({ root, sequence }) => (root > 0 ? -root : sequence))).size,
    'the Activity tab, with one row for each thread',
  );
  const addressed = model.getLevel(OBSERVER) === 'none' ? 0 : totals.mentions;
  const dms = model.getUser(OBSERVER).accountLevel === 'none' ? 0 : probes;
  for (const isWorkspace of [true, false])
    assert.equal(
      getTitleCount(notifications, isWorkspace).get(),
      (model.titleCountsAll(OBSERVER, isWorkspace) ? totals.all : addressed) + dms,
      'the title and the icon’s badge',
    );
  const stored = model.countUnread(OBSERVER, 'server');
  for (const title of ['count', 'addressedCount'] as const) {
    const mentions = model.getLevel(OBSERVER) === 'none' ? 0 : stored.mentions;
    const countsAll = model.titleCountsAll(OBSERVER, title === 'addressedCount');
    const marker = [model.getUser(OBSERVER).readThrough] as const;
    const held = selectHeldCounts(notifications.listLocalCounts(title), () => model.isEncrypted);
    const extras = items.filter(
      (item) =>
        !isInTimeline(item) || (!countsAll && !model.isEncrypted && item.reason !== 'mention'),
    );
    const { badge } = applyPush(held, {
      extraCount: model.getLevel(OBSERVER) === 'none' ? 0 : extras.length,
      kind: 'message',
      badge: (countsAll ? stored.unread : mentions) + dms,
      markers: stored.unread > 0 ? { [encodeId('cnv', id).slice(-6)]: marker } : {},
    });
    assert.equal(badge, notifications[title].get(), 'the icon’s badge if the app closes now');
  }
  const unreadThreads = model.listThreads(OBSERVER).filter(([, unread]) => unread > 0).length;
  assert.equal(
    followedThreads(client).get().unreadThreads,
    unreadThreads,
    'the client’s Threads badge',
  );
}

async function runScenario(scenario: Scenario): Promise<void> {
  const { world, model } = scenario;
  await scenario.start();
  // An encrypted mention needs the device to start a follow.
  for (let batch = 0; batch < BATCHES && !(model.isEncrypted && model.hasDevice); batch++) {
    do scenario.act();
    while (scenario.chance(0.83));
    await scenario.settle(20);
    if (scenario.chance(0.15)) await scenario.settle(FLUSH_MS);
    if (scenario.chance(0.1)) await world.restart();
    await world.node.until(checkStore(scenario));
  }
  if (!scenario.usesDevice) return;
  // Limitation: the Threads badge notices a rejoin only if the same client saw the user leave.
  if (!model.getUser(OBSERVER).isMember) scenario.toggleMembership(OBSERVER);
  await scenario.settle(20);
  scenario.history.push('connect');
  const device = await connectDevice(scenario);
  const conversation = device.client.conversation(encodeId('cnv', scenario.id));
  for (let i = 0; i < WATCHED_ACTIONS; i++) {
    if (scenario.chance(0.1)) scenario.sendProbes();
    if (scenario.chance(0.1) && model.getUser(OBSERVER).isMember) {
      scenario.history.push('toggle the archive');
      conversation.arrange({ archived: !conversation.info.get().archived });
      await scenario.settle(CLIENT_DELAY_MS);
    }
    const sent = scenario.act();
    await scenario.settle(CLIENT_DELAY_MS);
    const incoming = model.listIncoming(OBSERVER).filter((each) => each === sent);
    const expected = incoming.filter((each) => model.notifies(OBSERVER, each, 'device'));
    assert.deepEqual(device.alerts.splice(0), toSequences(expected), 'the sounds');
    for (const message of incoming)
      if (model.getReason(OBSERVER, message, 'device') !== undefined)
        device.liveHere.add(message.sequence);
    checkDevice(scenario, device);
    checkScreenCounts(scenario, device.client, conversation.info.get().archived);
    checkAppList(scenario, device.client);
    if (i % 8 === 7) await world.node.until(checkStore(scenario));
  }
}

function toSequences(messages: readonly { readonly sequence: number }[]): number[] {
  return messages.map(({ sequence }) => sequence);
}

describe('counts, Threads, Activity, sounds and push', () => {
  // Any twenty consecutive seeds cover every type of conversation with and without a client.
  for (const seed of deriveSeeds(SCREEN_SEEDS || (IS_SOAK ? 1000 : 20)))
    it(`match the reference model (seed ${seed})`, async () => {
      const scenario = SCREEN_SEEDS ? new Scenario(seed, true) : new Scenario(seed);
      await runScenario(scenario).catch((error: unknown) => {
        throw new Error(`${String(error)}\n${scenario.history.join('\n')}`, { cause: error });
      });
    });
});
