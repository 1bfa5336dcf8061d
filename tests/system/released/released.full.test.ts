// @no-rerun
// @gate
/** Tests that data and SDKs from released versions still work with the current server. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, afterEach, before, describe, it } from 'mocha';
import pg from 'pg';
import { call } from '../../harness/users/accounts.ts';
import { FEATURE_LEVEL } from '../../../broker/conversation/features.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import {
  EmbeddedPostgres,
  findRunningPostgres,
} from '../../../platform/postgres/embedded-postgres.ts';
import { LATEST_RELEASE, RELEASES, type Release } from '../../../tools/releases.ts';
import {
  SdkDevice,
  loadCurrentSdk,
  exchangeMessages,
  loadReleasedSdk,
  type DeviceState,
  type EncryptedFixture,
  type Sdk,
} from '../../compat/sdk-device.ts';
import { unpack } from '../../compat/unpack.ts';
import { searchIndexed } from '../search/search-indexing.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const COMPAT = fileURLToPath(new URL('../../compat', import.meta.url));
const TAKEN_OVER = /converting a state store from an older version/g;
const run = promisify(execFile);

const PLAINTEXT = `select from users where username is not null or display_name <> ''
  union all select from devices where name <> '' union all select from user_words
  union all select from devices where push_token <> '' union all select from media where name <> ''
  union all select from parley_webhooks.webhooks where url <> ''`;
const LEGACY_INDEX = 'select from parley_search.parts';

async function hasRows(dataDir: string, query: string): Promise<boolean> {
  const connection = findRunningPostgres(dataDir) ?? assert.fail('PostgreSQL does not run');
  const client = new pg.Client({ ...connection, password: connection.password.reveal() });
  await client.connect();
  try {
    return (await client.query(query)).rowCount !== 0;
  } finally {
    await client.end();
  }
}

async function logIn(url: string, username: string): Promise<string> {
  const body = { username, password: 'correct horse 2026' };
  const login = await call(url, 'POST', '/v1/auth/login', { body });
  return (login.body['tokens'] as { accessToken: string }).accessToken;
}

/**
 * Keeps the fixture's scheduled message pending, whatever today's date is. Otherwise, the server would send it at startup
 * once its due time has passed. The due time that users see is a separate column and does not change.
 */
async function postponeScheduledMessage(dataDir: string): Promise<void> {
  const postgres = new EmbeddedPostgres({ dataDir });
  try {
    await postgres.start();
    assert.ok(
      await hasRows(dataDir, `update scheduled_items set attempt_at = now() + interval '1 day'`),
    );
  } finally {
    await postgres.stop();
  }
}

async function sendScheduledMessage({ url, dataDir }: ServerUnderTest): Promise<void> {
  const token = await logIn(url, 'released.di');
  const scheduled = await call(url, 'GET', '/v1/scheduled', { token });
  const [{ conversationId }] = scheduled.body['items'] as [{ conversationId: string }];
  assert.ok(
    await hasRows(
      dataDir,
      'update scheduled_items set attempt_at = now() where attempt_at > now()',
    ),
  );
  await waitFor(async () => {
    const page = await call(url, 'GET', `/v1/conversations/${conversationId}/messages`, { token });
    return JSON.stringify(page.body).includes('Renew the permit');
  }, 'the scheduled message to be sent');
}

/** The fixtures contain 90 messages with the word `group`. The legacy index is only emptied after it has been converted. */
async function waitForSearchIndex({ url, dataDir }: ServerUnderTest): Promise<void> {
  await waitFor(
    async () => !(await hasRows(dataDir, LEGACY_INDEX)),
    'the legacy index to be emptied',
  );
  const token = await logIn(url, 'released.ana');
  await waitFor(async () => {
    const page = await searchIndexed([{ url }], () =>
      call(url, 'GET', '/v1/search/messages?query=groups&pageSize=100', { token }),
    );
    return (page.body['hits'] as readonly unknown[] | undefined)?.length === 90;
  }, 'all messages to be indexed');
}

describe('data from a released version', () => {
  for (const { name, commit, featureLevel } of RELEASES)
    for (const end of ['stopped', 'killed'])
      it(`${name}, ${end}: remains fully available to users, even after a restart`, async () => {
        const isFirstFormat = featureLevel === FEATURE_LEVEL.first;
        const hasScheduledMessage = featureLevel >= FEATURE_LEVEL.hardening;
        const server = new ServerUnderTest();
        try {
          await unpack(join(COMPAT, commit, `${end}.tar.br`), server.root);
          if (hasScheduledMessage) await postponeScheduledMessage(server.dataDir);
          for (const isRestart of [false, true]) {
            await server.start();
            // Only the original disk format needs to be converted, and only on the first start.
            const conversions = isFirstFormat && !isRestart ? 1 : 0;
            assert.equal(server.log.match(TAKEN_OVER)?.length ?? 0, conversions, server.log);
            await runCheckScript('world.mjs', server.url, join(commit, 'expected.json'));
            if (!isFirstFormat)
              await runCheckScript('features.mjs', server.url, join(commit, 'features.json'));
            await waitFor(
              async () => !(await hasRows(server.dataDir, PLAINTEXT)),
              'names, push tokens and URLs to be encrypted',
            );
            const proxied = { headers: { 'x-forwarded-for': '203.0.113.7' } };
            const meta: unknown = await (await fetch(`${server.url}/v1/meta`, proxied)).json();
            assert.partialDeepStrictEqual(meta, { signup: { mode: 'open' } });
            await waitForSearchIndex(server);
            if (hasScheduledMessage && isRestart) await sendScheduledMessage(server);
            assert.equal(await server.stop(), 0);
          }
        } finally {
          await server.remove();
        }
      });
});

for (const release of RELEASES.filter(({ featureLevel }) => featureLevel >= FEATURE_LEVEL.sealed))
  describe(`the devices and the encrypted conversations of ${release.name}`, () =>
    testEncryption(release));

/** The outbox entry and the draft that the SDKs of 0.2.0 to 0.6.0 stored while offline, apart from the time. */
function addUnsent(device: DeviceState, conversationId: string): DeviceState {
  const value = {
    key: '01a2fae0-bb09-7833-afae-43c902ca0402',
    conversationId,
    to: conversationId,
    action: { is: 'message', content: { text: { body: 'Unsent' } } },
    ordinal: 1,
    queuedTimeMs: Date.now(),
    queuedServerMs: Date.now(),
  };
  const draft = { table: 'drafts', key: [conversationId], value: { text: 'Draft' } } as const;
  return { ...device, own: [...device.own, { table: 'outbox', key: [1], value }, draft] };
}

function testEncryption({ name, commit }: Release): void {
  let server: ServerUnderTest;
  let fixture: EncryptedFixture;
  let sdks: Record<'current' | 'released', Sdk>;
  const devices: SdkDevice[] = [];

  before(async () => {
    server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on' } });
    const json = readFileSync(join(COMPAT, commit, 'encrypted.json'), 'utf8');
    fixture = JSON.parse(json) as EncryptedFixture;
    sdks = {
      current: await loadCurrentSdk(),
      released: await loadReleasedSdk(server.root),
    };
    await unpack(join(COMPAT, commit, 'stopped.tar.br'), server.root);
    await server.start();
  });
  afterEach(() => Promise.all(devices.splice(0).map((device) => device.stop())));
  after(() => server.remove());

  function newDevice(version: keyof typeof sdks): SdkDevice {
    const device = new SdkDevice(sdks[version], server.url);
    devices.push(device);
    return device;
  }

  it('an upgraded device, a released one and a recovered one decrypt and continue the DM and the group', async () => {
    const [gus, hal] = fixture.devices;
    const directId = fixture.conversations[0]?.id ?? '';
    const upgraded = await newDevice('current').restore(addUnsent(gus, directId));
    assert.equal(upgraded.client.conversation(directId).draft.get().text, 'Draft');
    const released = await newDevice('released').restore(hal);
    const recovered = await newDevice('current').recover(gus.username, fixture.recoveryCode);
    assert.equal(fixture.conversations.length, 2);
    for (const { id, texts: sent } of fixture.conversations) {
      const texts = id === directId ? [...sent, 'Unsent'] : sent;
      for (const device of [upgraded, released, recovered]) await device.expectTexts(id, texts);
      const continued = await exchangeMessages(id, [upgraded, released], texts);
      await exchangeMessages(id, [released, recovered], continued);
      assert.ok(upgraded.client.conversation(id).info.get().encrypted);
    }

    // Adding a member changes the group's keys, and the released SDK must handle the change.
    const group = upgraded.client.conversation(fixture.conversations[1]?.id ?? '');
    await waitFor(() => group.info.get().name === fixture.groupName, 'the decrypted group name');
    const newcomer = await newDevice('released').signUp('newcomer');
    await group.members.add([newcomer.userId]);
    const recipients = new Set<SdkDevice>();
    for (const device of [released, newcomer])
      device.client.on('message', ({ row }) => {
        if (row.content?.text?.body === 'Welcome') recipients.add(device);
      });
    await group.send({ text: { body: 'Welcome' } }).accepted;
    await waitFor(() => recipients.size === 2, 'both released devices to decrypt the message');
  });

  // Later SDKs create recovery keys that survive a rotation.
  if (name === '0.5.0')
    it('the current SDK reports the old recovery key, and when a rotation invalidates it', async () => {
      const untouched = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on' } });
      let device: SdkDevice | undefined;
      try {
        await unpack(join(COMPAT, commit, 'stopped.tar.br'), untouched.root);
        await untouched.start();
        device = new SdkDevice(sdks.current, untouched.url);
        const { e2ee } = await device.restore(fixture.devices[0]);
        await waitFor(() => e2ee.state.get().recoveryProblem === 'legacy', 'the old key');
        await e2ee.changeKeys();
        assert.equal(e2ee.state.get().recoveryProblem, 'invalidated');
      } finally {
        await device?.stop();
        await untouched.remove();
      }
    });

  if (commit !== LATEST_RELEASE.commit) return;

  for (const [creator, peer] of [
    ['released', 'current'],
    ['current', 'released'],
  ] as const)
    it(`the ${creator} SDK starts plain and encrypted conversations with the ${peer} SDK`, async () => {
      const first = await newDevice(creator).signUp(`${creator}.creator`);
      const second = await newDevice(peer).signUp(`${peer}.peer`);
      const group = { name: 'Mixed', members: [second.userId] };
      for (const [create, isEncrypted] of [
        [() => first.client.createGroup(group), false],
        [() => first.client.direct(second.userId), true],
        [() => first.client.encrypted?.createGroup(group), true],
      ] as const) {
        const { id } = create() ?? assert.fail('encryption is off');
        await exchangeMessages(id, [first, second]);
        assert.equal(second.client.conversation(id).info.get().encrypted, isEncrypted);
      }
    });
}

async function runCheckScript(script: string, url: string, expected: string): Promise<void> {
  const args = [join(COMPAT, script), 'check', url, join(COMPAT, expected)];
  // The scripts print the differences to standard output, which is not included in the error message.
  const { stdout } = await run(process.execPath, args).catch((error: unknown) => ({
    stdout: `${String(error)}\n${(error as { stdout: string }).stdout}`,
  }));
  assert.equal(stdout, 'everything that was stored is there\n');
}
