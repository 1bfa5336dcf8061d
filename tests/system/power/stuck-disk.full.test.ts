// @requires cc
// @covers storage-engine/ platform/data-directory
// @no-rerun
import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { call } from '../../harness/users/accounts.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { createUser, type Account } from '../conformance/accounts.ts';
import { buildInterposer } from './power-cut.ts';
import { isAlive, ServerUnderTest } from '../../harness/server-under-test.ts';

const DRAIN_DEADLINE_MS = 1500;

describe('a server whose disk stops responding', () => {
  const server = new ServerUnderTest();
  after(async () => {
    await server.killAll();
    await server.remove();
  });

  it('exits on its own at the shutdown deadline, and the next start has all acknowledged messages', async () => {
    const interposer = buildInterposer(server.dataDir, server.root);
    const deadline = { PARLEY_DRAIN_DEADLINE_MS: String(DRAIN_DEADLINE_MS) };
    await server.start({ ...interposer.env, ...deadline });
    const ana = await createUser(server.url, 'ana');
    assert.equal(await send(ana, 'acknowledged'), 201);
    interposer.holdSyncs();
    const unanswered = send(ana, 'never synced').catch(() => 0);
    const { pid } = server;
    const ended = server.stop();
    await waitFor(() => !isAlive(pid), 'the end', { timeoutMs: DRAIN_DEADLINE_MS + 5000 });
    assert.equal(await ended, null, 'by a signal');
    assert.match(server.log, /shutdown timed out; exiting anyway/);
    assert.notEqual(await unanswered, 201);
    await server.killAll();
    await server.start();
    const path = `/v1/conversations/direct:${ana.userId}/messages`;
    const { body } = await call(server.url, 'GET', path, { token: ana.accessToken });
    assert.match(JSON.stringify(body), /acknowledged/);
  });

  async function send(account: Account, text: string): Promise<number> {
    const body = {
      to: `direct:${account.userId}`,
      clientMessageId: crypto.randomUUID(),
      body: { message: { text: { body: text } } },
    };
    const path = `/v1/conversations/direct:${account.userId}/messages`;
    const { status } = await call(server.url, 'POST', path, { body, token: account.accessToken });
    return status;
  }
});
