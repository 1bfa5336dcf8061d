// @gate
// @group identity
/** Tests how friends, blocks and reports are stored in the accounts database. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import type {
  Caller,
  ContactChange,
  ReportRequest,
} from '../../../services/accounts/identity/contract.ts';
import { useFreshIdentity } from './identity-setup.ts';
import { toCaller } from './identity-fixture.ts';
import { assertRejected } from './rejection.ts';

describe('contacts', () => {
  const fixture = useFreshIdentity();
  let [ann, bob, cid] = [{}, {}, {}] as [Caller, Caller, Caller];
  beforeEach(async () => {
    const made = await Promise.all(['ann', 'bob', 'cid'].map((name) => fixture.signUp(name)));
    [ann, bob, cid] = made.map(({ tokens }) => toCaller(tokens)) as [Caller, Caller, Caller];
  });
  afterEach(() => {
    fixture.bench.propagateContact = () => Promise.resolve();
  });

  it('apply a block once the log has it, and resend a block that the log missed', async () => {
    const { identity, clock } = fixture.node;
    const notified: string[] = [];
    let isUnavailable = true;
    fixture.bench.propagateContact = ({ state }: ContactChange) => {
      notified.push(state);
      return isUnavailable
        ? Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'nobody leads'))
        : Promise.resolve();
    };
    await assertRejected(identity.setContact(ann, bob.userId, 'blocked'), 'SHARD_UNAVAILABLE');
    isUnavailable = false;
    await identity.reconcileContacts();
    assert.deepEqual(notified, ['blocked'], 'a call may still be in progress');
    await clock.advance(61_000);
    await identity.reconcileContacts();
    await identity.reconcileContacts();
    assert.deepEqual(notified, ['blocked', 'blocked']);
  });

  it('are fully covered by pagination, and a returning device gets only the changes', async () => {
    const { identity, clock } = fixture.node;
    const set = (userId: string, state: string): Promise<unknown> =>
      identity.setContact(ann, userId, state);
    await set(bob.userId, 'friend');
    await set(cid.userId, 'blocked');
    await clock.advance(120_000);
    const list = (
      since = '',
      pageToken = '',
      pageSize = 1,
    ): ReturnType<typeof identity.listContacts> =>
      identity.listContacts(ann, { since, pageToken, pageSize });
    const first = await list();
    const second = await list('', first.nextPageToken);
    assert.deepEqual([...first.contacts, ...second.contacts].map(({ state }) => state).toSorted(), [
      'blocked',
      'friend',
    ]);
    assert.deepEqual([first.syncToken, second.nextPageToken, second.whole], ['', '', true]);
    await set(cid.userId, 'none');
    const changes = await list(second.syncToken, '', 0);
    assert.deepEqual(
      [changes.whole, changes.contacts.map(({ userId, state }) => [userId, state])],
      [false, [[cid.userId, 'none']]],
    );
    assert.deepEqual(
      (await identity.listContacts(bob, { since: '', pageToken: '', pageSize: 0 })).contacts,
      [],
    );
    await clock.advance(32 * 24 * 3_600_000);
    assert.equal((await list(second.syncToken, '', 0)).whole, true);
    await assertRejected(list('', 'made up'), 'BAD_PAGE_TOKEN');
  });

  it('are listed in full for a token from before the clock was set back', async () => {
    const { identity, clock } = fixture.node;
    const request = { since: '', pageToken: '', pageSize: 0 };
    clock.wallOffsetMs += 600_000;
    const { syncToken: since } = await identity.listContacts(ann, request);
    clock.wallOffsetMs -= 600_000;
    await identity.setContact(ann, bob.userId, 'friend');
    const { contacts } = await identity.listContacts(ann, { ...request, since });
    assert.ok(contacts.some(({ userId }) => userId === bob.userId));
  });

  it('reject the user themselves, unknown users and invalid states', async () => {
    const { identity } = fixture.node;
    await assertRejected(identity.setContact(ann, ann.userId, 'blocked'), 'BAD_FIELD');
    await assertRejected(identity.setContact(ann, 'usr_x', 'blocked'), 'BAD_ID');
    await assertRejected(identity.setContact(ann, `usr_0${'1'.repeat(25)}`, 'friend'), 'BAD_ID');
    await assertRejected(identity.setContact(ann, bob.userId, 'enemy'), 'UNKNOWN_FIELD');
  });

  it('store a report once for operators with the reported user, and allow ten reports an hour', async () => {
    const { identity, clock } = fixture.node;
    const { reports } = fixture.stores;
    const request = (more: Partial<ReportRequest> = {}): ReportRequest => ({
      requestId: randomUUID(),
      userId: bob.userId,
      conversationId: '',
      messages: [],
      text: 'rude',
      ...more,
    });
    const about = request({ messages: [{ sequence: 3, timeMs: 5, text: 'what he said' }] });
    const made = await identity.report(ann, about);
    assert.deepEqual(await identity.report(ann, about), made);
    await assertRejected(identity.report(ann, request({ text: ' \n ' })), 'BAD_TEXT');
    await assertRejected(identity.report(ann, request({ text: 'x'.repeat(1_001) })), 'BAD_TEXT');
    await assertRejected(identity.report(ann, request({ userId: ann.userId })), 'BAD_FIELD');
    for (let i = 1; i < 10; i++) await identity.report(ann, request());
    await assertRejected(identity.report(ann, request()), 'RATE_LIMITED');
    await identity.report(cid, request());
    const kept = await reports.findReport(made.reportId);
    assert.deepEqual([kept?.userId, kept?.messages], [bob.userId, about.messages]);
    await clock.advance(3_600_000);
    await identity.report(ann, request());
  });
});
