// @gate
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, beforeEach, describe, it } from 'mocha';
import { encodeId, newRawId } from '../../../core/ids.ts';
import { CHAT_FEATURES, PERMISSIONS } from '../../../core/rules/permissions.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';

const DAY_MS = 86_400_000;
const text = { body: 'Better? Yes No' };
const POLL = { text, poll: { question: 'Better?', options: ['Yes', 'No'] } };
const mediaId = encodeId('med', newRawId(Date.now()));
const VOICE = { attachments: [{ mediaId, waveform: btoa('123') }] };

function createBodies(sequence: number): Record<string, object> {
  const target = { sequence };
  return {
    edit: { edit: { target, message: { text: { body: 'changed' } } } },
    reactions: { reaction: { target, emoji: '👍', op: 'add' } },
    threads: { message: { text, threadRoot: sequence } },
    polls: { message: POLL },
    pins: { pin: { target, op: 'add' } },
    delete: { delete: { target } },
  };
}

describe("an application's disabled features", function () {
  this.timeout(180_000);
  let fixture: ApplicationsFixture;
  let clinic: TestApplication;
  let patient: TestUser, doctor: TestUser;
  let visit: string;

  const disable = (features: readonly string[], role = 'user', conversationType = 'visit') =>
    clinic.update({ disabledFeatures: { rules: [{ role, conversationType, features }] } });
  const toRoute = (to = visit): string => `POST /v1/conversations/${to}/messages`;
  const send = async (body: object = { message: { text } }, user = patient, to = visit) =>
    (await user.call<{ sequence: number }>(toRoute(to), { body })).sequence;
  async function createGroup(type: string, fields: object = {}): Promise<string> {
    const members = ['patient', 'doctor'].map((user) => ({ user, role: 'owner' }));
    return (
      await clinic.backend.call<{ conversationId: string }>(`PUT conversations/${randomUUID()}`, {
        type,
        members,
        ...fields,
      })
    ).conversationId;
  }
  async function assertOff(feature: string, route: string, request?: object): Promise<void> {
    const { status, json } = await patient.request(route, request);
    assert.match(
      JSON.stringify(json),
      new RegExp(`the ${feature} feature is off .* disabledFeatures`),
    );
    assert.deepEqual([status, json.reason], [403, 'ROLE_REQUIRED']);
  }

  before(async () => (fixture = await ApplicationsFixture.start()));
  beforeEach(async () => {
    clinic = await fixture.createApplication(randomUUID());
    await clinic.grant(...PERMISSIONS);
    patient = await clinic.signIn('patient');
    doctor = await clinic.signIn('doctor', { role: 'doctor' });
    visit = await createGroup('visit');
  });
  after(() => fixture.stop());

  it('are rejected over HTTP and on an open connection, except in the retry of an accepted send', async () => {
    const live = new TestClient({
      url: `${fixture.server.url.replace('http', 'ws')}/v1/ws`,
      format: 'json',
    });
    await live.hello(patient.accessToken);
    const accepted = {
      send: { to: visit, clientMessageId: randomUUID(), body: { message: POLL } },
    };
    const { commit = assert.fail() } = await live.request(accepted);
    for (const [feature, body] of Object.entries<object>({
      voice: { message: VOICE },
      ...createBodies(await send()),
    })) {
      await disable([feature]);
      await assertOff(feature, toRoute(), { body });
      const { error } = await live.request({
        send: { to: visit, clientMessageId: randomUUID(), body },
      });
      assert.partialDeepStrictEqual(error, {
        metadata: { feature, role: 'user', conversationType: 'visit' },
      });
      assert.equal((await live.request(accepted)).commit?.sequence, commit.sequence);
      await disable(CHAT_FEATURES.filter((other) => other !== feature));
      if (feature !== 'voice') await send(body);
    }
    live.close();
  });

  it('stay on for other roles, other types and the backend', async () => {
    await disable(CHAT_FEATURES);
    for (const [user, to] of [
      [doctor, visit],
      [patient, await createGroup('forum')],
    ] as const)
      for (const body of Object.values(createBodies(await send(undefined, user, to))))
        await send(body, user, to);
    await clinic.backend.call(`DELETE conversations/parley:${visit}/messages/${await send()}`);
    assert.equal((await doctor.call('GET /v1/permissions'))['disabledFeatures'], undefined);
    assert.deepEqual((await patient.call('GET /v1/permissions'))['disabledFeatures'], [
      { conversationType: 'visit', features: CHAT_FEATURES },
    ]);
  });

  it('allow votes, but no other keycap reaction', async () => {
    await disable(['reactions', 'polls']);
    const vote = (sequence: number, emoji: string) => ({
      reaction: { target: { sequence }, emoji, op: 'add' },
    });
    const poll = await send({ message: POLL }, doctor);
    await send(vote(poll, '2️⃣'));
    await assertOff('reactions', toRoute(), { body: vote(poll, '3️⃣') });
    await assertOff('reactions', toRoute(), { body: vote(await send(), '1️⃣') });
  });

  it('prevent indirect deletion, but keep the timer that the backend set', async () => {
    await disable(['delete'], '*', '*');
    const timed = await createGroup('visit', { messageTimerMs: DAY_MS });
    await send({ message: { text, expireAfterMs: DAY_MS } }, patient, timed);
    const direct = `direct:${doctor.userId}`;
    for (const to of [visit, timed, direct]) {
      await assertOff('delete', toRoute(to), {
        body: { message: { text, expireAfterMs: 60_000 } },
      });
      for (const conversation of [{ messageTimerMs: 60_000 }, { keepMs: DAY_MS }])
        await assertOff('delete', `PATCH /v1/conversations/${to}`, { conversation });
    }
    await assertOff('delete', 'POST /v1/conversations', {
      requestId: randomUUID(),
      name: 'Mine',
      messageTimerMs: DAY_MS,
    });
    await assertOff('delete', `DELETE /v1/media/${mediaId}`);
    await assertOff('delete', 'DELETE /v1/users/me', { messages: 'delete' });
    const sequence = await send();
    await assertOff('delete', `DELETE /v1/conversations/${visit}/messages/${sequence}`);
    await patient.call(`PATCH /v1/conversations/${visit}/me`, { me: { clearedThrough: sequence } });
    await doctor.call(`DELETE /v1/conversations/${visit}/members/me`);
    await patient.call(`DELETE /v1/conversations/${visit}`);
    await patient.call(`DELETE /v1/conversations/${visit}/members/me`);
    assert.match(
      JSON.stringify(await clinic.backend.call(`GET conversations/parley:${visit}/messages`)),
      /Better/,
    );
  });

  it('apply to the readable fields of an encrypted message', async () => {
    await disable(['delete', 'threads']);
    const sealed = {
      scheme: 'parley.mls',
      version: 1,
      kind: 'app',
      mlsEpoch: 1,
      countable: true,
      ciphertext: btoa('secret'),
    };
    await assertOff('delete', toRoute(), {
      body: { sealed: { ...sealed, expireAfterMs: DAY_MS } },
    });
    await assertOff('threads', toRoute(), { body: { sealed: { ...sealed, threadRoot: 1 } } });
  });

  it('apply when a message is scheduled, and again when it is due', async () => {
    const create = (delayMs: number) => ({
      requestId: randomUUID(),
      conversationId: visit,
      message: POLL,
      dueTimeMs: Date.now() + delayMs,
    });
    await patient.call('POST /v1/scheduled', create(DAY_MS));
    await disable(['polls']);
    await assertOff('polls', 'POST /v1/scheduled', create(DAY_MS));
    await fixture.runSql('update scheduled_items set due_at = now(), attempt_at = now()');
    const hasFailed = async () =>
      JSON.stringify(await patient.call('GET /v1/scheduled')).includes('ROLE_REQUIRED');
    await waitFor(hasFailed, 'the rejection', { timeoutMs: 60_000, intervalMs: 250 });
  });

  it('outlast a backend that rewrites only the grants, and explain mistakes', async () => {
    await disable(['delete']);
    const { policy, warnings } = await clinic.backend.call<{ policy: object; warnings: string[] }>(
      'GET application',
    );
    assert.match(warnings.join(), /also turn off edit.*do not grant encrypt/);
    await clinic.update({ policy });
    const body = { delete: { target: { sequence: await send() } } };
    await assertOff('delete', toRoute(), { body });
    await assert.rejects(disable(['editing']), /unknown feature .*editing.*use edit, delete/);
    await clinic.update({ disabledFeatures: {} });
    await send(body);
  });
});
