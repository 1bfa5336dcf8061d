import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, textContent } from '../../test/client-fixture.ts';
import { connectionProblem } from './connection-problem.ts';

describe('a client whose version does not match the server', () => {
  it('names a server that is too old, and keeps its unsent message until the upgrade', async () => {
    const fixture = new ClientFixture();
    fixture.server.featureLevel = 11;
    const { client } = await fixture.startDevice(ANA);
    const problem = connectionProblem(client);
    client.direct(BO).send(textContent('waiting'));
    await fixture.advance(1_000);
    assert.equal(client.connection.get().phase, 'stopped');
    assert.equal(problem.get()?.kind, 'version');
    assert.match(problem.get()?.message ?? '', /upgrade the server to 0\.7\.0/);

    fixture.server.featureLevel = 12;
    await client.stop();
    await client.start();
    await fixture.advance(1_000);
    const sent = fixture.server.direct(ANA, BO).rows.map(({ body }) => body?.message?.text?.body);
    assert.deepEqual([sent, problem.get()], [['waiting'], undefined]);
  });

  it('reports that the SDK is too old, instead of an ended session', async () => {
    const fixture = new ClientFixture();
    fixture.server.onRequest = ({ hello }) => hello && { error: { reason: 'CLIENT_TOO_OLD' } };
    const problem = connectionProblem((await fixture.startDevice(ANA)).client);
    await fixture.advance(1_000);
    assert.equal(problem.get()?.kind, 'version');
    assert.match(problem.get()?.message ?? '', /too old for the server: update it/);
  });
});
