// @gate
// @group identity
// @no-rerun
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { Directory } from '../../broker/account/directory.ts';
import { ParleyError } from '../../core/errors.ts';
import { LOGGED_REVOCATIONS_MAX } from '../../core/rules/field-limits.ts';
import { encodeId, newRawId, parseId, splitRawIds, type UserId } from '../../core/ids.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { PgStores } from '../../services/accounts/identity/pg-stores.ts';
import { BackendGrace } from '../../services/backend/server-api/backend-grace.ts';
import {
  type AccountLog,
  BackendPreload,
} from '../../services/backend/server-api/backend-preload.ts';
import { useFreshIdentity } from '../system/accounts/identity-setup.ts';
import { TABLES } from '../../services/service-list.ts';

const WAIT = { reason: 'BACKEND_UNAVAILABLE' };
const fail = () => Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'down'));

describe('a backend that moves to another node during a database outage', () => {
  const fixture = useFreshIdentity();

  /** The changes are made on one node. The other can neither look up nor poll, and shares only the account log. */
  async function createNodes() {
    const logs = new Map<string, Directory>();
    const getLog = (id: string) =>
      logs.get(id) ?? logs.set(id, new Directory()).get(id) ?? assert.fail();
    const log: AccountLog = {
      append: async ({ userId, sessionId }) =>
        getLog(userId).revoke(parseId('ses', sessionId, 'id')),
      listRevokedSessions: async (user) =>
        splitRawIds(getLog(encodeId('usr', user)).revokedSessions()),
    };
    const { database, accounts: accountStore } = fixture.stores;
    const { clock } = fixture.node;
    const options = {
      ...{ ...log, clock, timers: clock },
      accounts: () => ({ database, accountStore }),
      identity: () => ({
        verifyServiceToken: fail,
        listServiceTokens: fail,
        findDisabledUsers: fail,
      }),
    };
    const stores = new PgStores({
      database,
      declaredTables: TABLES,
      keyWrap: createSecretWrap(new Uint8Array(32).fill(7)),
      onDisabled: (userIds) => new BackendPreload(options).markDisabled(userIds),
    });
    await stores.start();
    const { identity, clock: writerClock } = await fixture.bench.createNodeOnPool(stores);
    const ana = (await identity.appUsers.upsert(0, new Map([['ana', {}]]))).get('ana');
    assert.ok(ana !== undefined && !(ana instanceof Error));
    const preload = new BackendPreload(options);
    const grace = new BackendGrace({ ...options, preload });
    grace.setOutage(true);
    await preload.load();
    return {
      options,
      stores,
      identity,
      writerClock,
      preload,
      grace,
      ana: ana.userId,
      anaLog: getLog(ana.userId),
    };
  }

  const events: Record<string, (nodes: Awaited<ReturnType<typeof createNodes>>) => unknown> = {
    'an admin disables them': ({ stores, ana }) => stores.administration.setDisabled(ana, 1),
    'their application disables them': ({ identity }) =>
      identity.appUsers.upsert(0, new Map([['ana', { isSuspended: true }]])),
    'their erasure begins': ({ identity, ana }) =>
      identity.appUsers.delete(ana, { messages: false }),
    'their erasure ends': ({ anaLog, ana }) => anaLog.revoke(parseId('usr', ana, 'id')),
    'a poll finds them disabled': ({ grace, ana }) => grace.forgetUser(ana),
    'the log is unavailable': ({ options }) => (options.listRevokedSessions = fail),
    'the log may have dropped their mark': ({ anaLog }) => {
      for (let i = 0; i < LOGGED_REVOCATIONS_MAX; i++) anaLog.revoke(newRawId(i));
    },
  };
  for (const [event, trigger] of Object.entries(events))
    it(`sends for a user until ${event}`, async () => {
      const nodes = await createNodes();
      const { grace, ana } = nodes;
      const resolve = async () =>
        (await grace.resolve(['0 ana', `0 parley:${ana}`, '1 ana'], fail)).map(
          (user) => !(user instanceof Error),
        );
      assert.deepEqual(await grace.checkUsers([ana], fail), {});
      assert.deepEqual(await resolve(), [true, true, false]);
      await trigger(nodes);
      await assert.rejects(grace.checkUsers([ana], fail), WAIT);
      assert.deepEqual(await resolve(), [false, false, false]);
    });

  it('cannot name a user whose conditional deletion the node has polled', async () => {
    const { options, identity, writerClock, preload, ana } = await createNodes();
    // As on a node without the setting, the deletion leaves no mark.
    options.append = async () => false;
    for (const clock of [options.clock, writerClock]) clock.advanceSync(600_000);
    const grace = new BackendGrace({ ...options, preload, identity: () => identity });
    await grace.poll();
    assert.deepEqual(await grace.checkUsers([ana], fail), {});
    await identity.appUsers.disableIf(0, 'ana', () => true);
    await identity.appUsers.delete(ana, { messages: false });
    await grace.poll();
    await assert.rejects(grace.checkUsers([ana], fail), WAIT);
  });

  it('cannot name a user who is unknown, or was disabled without a mark before the load', async () => {
    const { grace, preload, ana } = await createNodes();
    const { userId } = (await fixture.signUp('bob')).tokens;
    await fixture.stores.administration.setDisabled(userId, 1);
    await preload.load();
    for (const other of [userId, encodeId('usr', newRawId(1)) as UserId])
      await assert.rejects(grace.checkUsers([ana, other], fail), WAIT);
  });

  it('can use its token, unless it was revoked before or after the load', async () => {
    const { options, identity, grace, preload } = await createNodes();
    const create = () =>
      identity.createServiceToken({ name: 'shop', scopes: ['server', 'workspace'] });
    const [kept, early, late] = [await create(), await create(), await create()];
    await identity.revokeServiceToken(early.serviceToken.tokenId);
    await preload.load();
    await new BackendGrace(options).revokeToken(late.serviceToken.tokenId);
    assert.deepEqual(await grace.verifyServiceToken(kept.token), kept.serviceToken);
    await assert.rejects(grace.verifyServiceToken(early.token), WAIT);
    await assert.rejects(grace.verifyServiceToken(late.token), { reason: 'TOKEN_INVALID' });
  });
});
