// @requires git-history
// @no-rerun
// @covers platform/jobs platform/journal
/**
 * A node of a release and a node of this version compete for every leased job. Triggers record which version
 * takes each lease, and the tests count the effects.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import sharp from 'sharp';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { LATEST_RELEASE } from '../../tools/releases.ts';
import { OutsideServices } from '../lifecycle/outside-services.ts';
import { ExternalPostgres, query } from '../migration/external-postgres.ts';
import {
  countImported,
  createZip,
  ImportJobClient,
  makeAdmin,
} from '../harness/users/import-job-client.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ScheduleUser } from '../harness/users/schedule-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { startVersion } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

const WAIT = { timeoutMs: 90_000 };
const POSITIONS = 'parley_consumers.positions';
const PROJECTION = 'parley_tables.projection';
const IS_HELD = 'held_until > clock_timestamp()';
/** For each table, the columns that identify a piece of work, and the condition under which it is leased. */
const LEASES = {
  scheduled_items: ['item_id', `state = 'sending' and attempt_at > clock_timestamp()`],
  erasures: ['user_id, stage', `stage <> 'rest' and due_at > now() + interval '1 minute'`],
  applications: ['application_id', 'cleanup_at > clock_timestamp()'],
  media: ['media_id, state', 'claimed_at is not null'],
  import_jobs: ['job_id, state', IS_HELD],
  [POSITIONS]: ['consumer, shard', IS_HELD],
  [PROJECTION]: ['is_only', IS_HELD],
};
type Table = keyof typeof LEASES;

/** Records every update that leaves a row leased. A claim is slowed down, so that the other node runs into it. */
function buildTrigger([table, [item, isLeased]]: [string, string[]]): string {
  return `create function ${table}_record() returns trigger language plpgsql as $$
    declare was_free boolean := (select (${isLeased}) is not true from (select old.*) r);
    begin
      insert into lease_writes select '${table}', concat_ws(' ', ${item}), was_free
        from (select new.*) r where ${isLeased};
      if found and was_free and tg_table_schema = 'public' then perform pg_sleep(0.2); end if;
      return null;
    end $$;
    create trigger record after update on ${table} for each row execute function ${table}_record();`;
}

function times<T>(length: number, create: (i: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length }, (_, i) => create(i)));
}

describe(`a cluster of ${LATEST_RELEASE.name} and this version`, () => {
  const root = mkdtempSync(join(tmpdir(), 'parley-upgrade-'));
  const postgres = new ExternalPostgres();
  const outside = new OutsideServices();
  const nodes: ServerUnderTest[] = [];
  let url = '';
  let token = '';

  /** Alternates between the old and the new node. */
  const getNode = (i: number): ServerUnderTest => nodes[i % 2] ?? assert.fail();
  const signUp = (i: number): Promise<RestUser> =>
    new RestUser(getNode(i).url, `u${randomUUID()}`).signUp();
  const getAdmin = (i: number): ImportJobClient =>
    new ImportJobClient(Object.assign(new RestUser(getNode(i).url, ''), { token }), getNode(i).url);
  const waitForRows = (sql: string, count: number): Promise<void> =>
    waitForSuccess(async () => assert.equal((await query(url, sql)).length, count, sql), WAIT);

  /** Runs batches of work until both versions have claimed some. Neither may write to a lease that the other holds. */
  async function compete(table: Table, runBatch: () => Promise<unknown>): Promise<void> {
    const writes = `lease_writes where source = '${table}'`;
    const haveBothClaimed = async (): Promise<boolean> => {
      await runBatch();
      return (await query(url, `select distinct version from ${writes}`)).length === 2;
    };
    await waitFor(haveBothClaimed, 'claims by both versions', WAIT);
    const stolen = `select * from (select *, lag(version) over (partition by item order by id) as holder
      from ${writes}) w where version <> holder and not is_claim`;
    assert.deepEqual(await query(url, stolen), []);
  }

  async function assertClaimedOnce(table: Table): Promise<void> {
    const repeated = `select item, array_agg(version) from lease_writes
      where source = '${table}' and is_claim group by item having count(*) > 1`;
    assert.deepEqual(await query(url, repeated), []);
  }

  before(async () => {
    const released = await extractRelease(LATEST_RELEASE.commit);
    url = await postgres.create('jobs');
    await outside.start(findFreePort);
    const addresses = await times(3, async (i) => `${i + 1}=127.0.0.1:${await findFreePort()}`);
    const env = {
      PARLEY_SHARDS: '4',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_PROJECTIONS: 'on',
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_WEBHOOK_PRIVATE: 'on',
      PARLEY_MEDIA_DIR: join(root, 'files'),
      PARLEY_KEY_FILE: join(root, 'key'),
      PARLEY_CLUSTER_NODES: addresses.join(),
    };
    mkdirSync(env.PARLEY_MEDIA_DIR);
    openKeyFile(env.PARLEY_KEY_FILE, { isDataDirectoryNew: true, random: REAL_RANDOM });
    const connectAs = (name: string): Record<string, string> => ({
      PARLEY_POSTGRES_URL: `${url}${url.includes('?') ? '&' : '?'}application_name=${name}`,
    });
    for (const [i, own] of [
      connectAs('old'),
      connectAs('new'),
      { PARLEY_ROLES: 'broker' },
    ].entries())
      nodes.push(new ServerUnderTest({ env: { ...env, ...own, PARLEY_NODE_ID: String(i + 1) } }));
    await Promise.all(nodes.map((node) => startVersion(node, released)));
    await getNode(1).stop();
    await startVersion(getNode(1), CURRENT_VERSION);
    const setup = `do $setup$ begin
      create table lease_writes (source text, item text, is_claim boolean, id serial,
        version text default current_setting('application_name'));
      ${Object.entries(LEASES).map(buildTrigger).join('\n')} end $setup$`;
    // The workers create their schemas in the background.
    await waitForSuccess(() => query(url, setup));
    const admin = await signUp(1);
    await makeAdmin(getNode(1).dataDir, admin.name);
    token = admin.token;
  });

  after(async () => {
    await Promise.all(nodes.map((node) => node.remove()));
    await Promise.all([postgres.remove(), outside.stop()]);
    rmSync(root, { recursive: true, force: true });
  });

  it('sends each scheduled message once and in order', async () => {
    const texts = ['one', 'two', 'three', 'four'];
    await compete('scheduled_items', () =>
      times(6, async (i) => {
        const user = await new ScheduleUser(getNode(i)).signIn('signUp');
        const group = await user.createGroup();
        for (const text of texts) await user.schedule(group, text, 1);
        await user.waitUntilSent();
        assert.deepEqual(await user.readTexts(group), texts);
      }),
    );
    await assertClaimedOnce('scheduled_items');
  });

  it('runs each stage of an erasure once', async () => {
    await compete('erasures', async () => {
      await times(6, async (i) =>
        getAdmin(i).call('EraseUser', { user: (await signUp(i)).userId }),
      );
      await waitForRows(`select from erasures where stage <> 'rest'`, 0);
    });
    await assertClaimedOnce('erasures');
  });

  // A cleanup has several passes, and the last one writes the audit entry.
  it('cleans up each deleted application once', async () => {
    let count = 0;
    await compete('applications', async () => {
      await times(8, async (i) => {
        const name = `shop-${count++}`;
        await getAdmin(i).call('CreateApplication', { name });
        await getAdmin(i).call('DeleteApplication', { name });
      });
      await waitForRows('select from applications where cleanup_at is not null', 0);
    });
    await waitForRows(`select from audit_log where act = 'application.erased'`, count);
  });

  it('processes each upload once', async () => {
    const create = { width: 800, height: 600, channels: 3, background: 'teal' } as const;
    const image = await sharp({ create }).png().toBuffer();
    await compete('media', () =>
      times(6, async (i) => {
        const client = await MediaClient.signUp(getNode(i), `u${randomUUID()}`);
        const mediaId = await client.upload(image, { mimeType: 'image/png' });
        assert.equal((await client.waitForProcessed(mediaId))['state'], 'ready');
      }),
    );
    await assertClaimedOnce('media');
  });

  it('runs the dry run and the import once', async () => {
    await compete('import_jobs', async () => {
      const name = `i${randomUUID().slice(0, 8)}`;
      const zip = await createZip({
        'users.json': [{ id: name, name }],
        'groups.json': [{ id: name, name, members: [name] }],
        [`${name}/2020-09-13.json`]: [{ user: name, ts: '1600000000.000100', text: name }],
      });
      const { jobId } = await getAdmin(0).check(zip);
      await getAdmin(1).call('StartImportJob', { jobId });
      const done = await getAdmin(0).waitUntilIdle();
      assert.deepEqual([done.state, countImported(done, 'messages')], ['done', 1], done.error);
      await waitForRows('select from import_jobs where has_archive', 0);
    });
    await assertClaimedOnce('import_jobs');
  });

  it('delivers each message once to a device, a bot and each webhook', async () => {
    type Added = { secret: string; bot: { userId: string } };
    const add = (method: string, request: object): Promise<Added> =>
      getAdmin(1).call(method, { ...request });
    const receiver = { url: outside.receiverUrl };
    const { bot } = await add('AddBot', { userName: 'coin', displayName: 'Coin' });
    const callback = await add('SetBotUrl', { ...receiver, bot: 'coin' });
    const webhooks = await times(6, () =>
      add('AddWebhook', { ...receiver, topics: ['message-events'] }),
    );
    const reader = await signUp(0);
    await reader.registerPush(outside.push.subscribe(), 'full', 'unified');
    // Delivery is at least once while a lease moves, so the nodes first divide the leases.
    await waitForRows(
      `select distinct consumer, holder from ${POSITIONS} where ${IS_HELD} and consumer in ('push', 'bots', 'webhooks')`,
      6,
    );
    const texts: string[] = [];
    const countDeliveries = (text: string): number[] => [
      outside.push.taken.filter(({ payload }) => JSON.stringify(payload).includes(text)).length,
      outside.countDeliveries(callback.secret, text),
      ...webhooks.map(({ secret }) => outside.countDeliveries(secret, `${text} to a user`)),
    ];
    const sendBatch = async (): Promise<void> => {
      await times(12, async (i) => {
        const sender = await signUp(i);
        const text = randomUUID();
        texts.push(text);
        await sender.sendText(`direct:${reader.userId}`, `${text} to a user`);
        await sender.sendText(`direct:${bot.userId}`, `${text} to a bot`);
      });
      const getCounts = (): number[] => texts.flatMap(countDeliveries);
      await waitFor(
        () => !getCounts().includes(0),
        () => `deliveries: ${getCounts().join()}`,
        WAIT,
      );
      assert.equal(Math.max(...getCounts()), 1, getCounts().join());
    };
    // The second batch gives duplicates of the first one time to arrive.
    await compete(POSITIONS, () => sendBatch().then(sendBatch));
  });

  it('projects each message once, also after the other version takes over', async () => {
    const project = async (i: number): Promise<void> => {
      const [sender, { userId }, text] = [await signUp(i), await signUp(i), randomUUID()];
      await waitFor(
        async () => (await sender.sendText(`direct:${userId}`, text, text))['sequence'],
      );
      await waitForRows(`select from parley_tables.messages where content = '${text}'`, 1);
    };
    await times(2, project);
    const holder = (await query(url, `select from ${PROJECTION} where holder ^@ 'node 2'`)).length;
    await getNode(holder).kill();
    await compete(PROJECTION, () => project(holder + 1));
  });
});
