// @gate
// @no-rerun
/** An application's record outlives its users, and keeps the dates that it had in another chat service. */
import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connectUser } from '@parley/sdk';
import { createParley } from '@parley/server';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { readManualBlocks, ROOT } from '../../manual/blocks.ts';
import { MediaClient } from '../../harness/users/media-client.ts';
import { ApplicationsFixture } from './fixture.ts';

type Parley = ReturnType<typeof createParley>;

const WAIT = { timeoutMs: 60_000 };
const OLD_MS = Date.UTC(2023, 0, 1);

async function readMessages(parley: Parley, conversation: string) {
  const { messages } = await parley.listMessages({ conversation, after: 0 });
  return messages.flatMap(({ content, timeMs }) =>
    content?.message?.text ? [{ text: content.message.text.body, timeMs }] : [],
  );
}

async function readTexts(parley: Parley, conversation: string) {
  return (await readMessages(parley, conversation)).map(({ text }) => text);
}

describe('an application’s record', () => {
  let fixture: ApplicationsFixture;
  const connect = (token: string) => createParley({ url: fixture.server.url, token });
  const waitForErasure = ({ userId }: { userId: string }) =>
    waitFor(
      async () =>
        (await fixture.runSql(`select from erasures where stage in ('chats', 'account')`))
          .length === 0,
      `the erasure of ${userId}`,
      WAIT,
    );

  before(async () => {
    fixture = await ApplicationsFixture.start();
  });
  after(() => fixture.stop());

  for (const kind of ['named', 'built-in'])
    it(`keeps its messages and files after the last member is deleted (${kind})`, async () => {
      const app = await (kind === 'named'
        ? fixture.createApplication('clinic')
        : fixture.openBuiltIn());
      if (kind === 'named') await app.grant('upload');
      const parley = connect(app.token);
      const [doctor, patient] = [await app.signIn('doctor'), await app.signIn('patient')];
      const members = [{ user: 'doctor' }, { user: 'patient' }];
      const { conversationId } = await parley.upsertConversation({
        key: 'visit',
        name: 'Visit',
        members,
      });
      const direct = await parley.createDirectConversation({ users: ['doctor', 'patient'] });
      for (const conversation of ['visit', direct.key])
        for (const sender of ['', 'patient', 'doctor'])
          await parley.sendMessage({ conversation, sender, text: sender || 'system' });
      const uploader = new MediaClient(fixture.server, patient.accessToken, patient.userId);
      const mediaId = await uploader.upload(Buffer.from('results'), { mimeType: 'text/plain' });
      await uploader.waitForProcessed(mediaId);
      await uploader.send(conversationId, mediaId);

      await parley.deleteUser({ user: 'patient' });
      await parley.deleteUser({ user: 'doctor', deleteMessages: true });
      await waitForErasure(doctor);

      for (const conversation of ['visit', direct.key])
        assert.deepEqual(await readTexts(parley, conversation), ['system', 'patient']);
      assert.equal((await parley.getConversation({ conversation: 'visit' })).name, 'Visit');
      assert.equal(Buffer.from(await parley.downloadFile({ mediaId })).toString(), 'results');
      await parley.sendMessage({ conversation: 'visit', text: 'The backend can still write.' });
      await parley.deleteConversation({ conversation: direct.key });
      await assert.rejects(readTexts(parley, direct.key), { reason: 'CONVERSATION_UNKNOWN' });
    });

  it('stays when its last member is a staff account that is erased', async () => {
    const app = await fixture.createApplication('desk');
    const parley = connect(app.token);
    const agent = await fixture.createStaff('agent');
    await app.admit(agent);
    const user = `parley:${agent.userId}`;
    await parley.upsertConversation({ key: 'ticket', members: [{ user }] });
    await parley.sendMessage({ conversation: 'ticket', sender: user, text: 'Refunded' });
    await fixture.admin.eraseUser({ user: 'agent' });
    await waitForErasure(agent);
    assert.deepEqual(await readTexts(parley, 'ticket'), ['Refunded']);
  });

  it('receives no unsent or scheduled message of a deleted conversation with the same key', async () => {
    const app = await fixture.createApplication('reused');
    await app.grant('schedule');
    const parley = connect(app.token);
    const [ana] = [await app.signIn('ana'), await app.signIn('eve')];
    const { conversationId } = await parley.upsertConversation({
      key: 'room',
      members: [{ user: 'ana' }],
    });
    const schedule = (body: string) =>
      ana.call('POST /v1/scheduled', {
        conversationId,
        requestId: randomUUID(),
        dueTimeMs: Date.now() + 3_600_000,
        message: { text: { body } },
      });
    const client = await connectUser({
      url: fixture.server.url,
      device: 'phone',
      tokenProvider: () => parley.issueTokens({ user: 'ana', device: 'phone' }),
    });
    try {
      const chat = await client.openConversation('room');
      await chat.send({ text: { body: 'Hello' } }).accepted;
      await schedule('Scheduled before');
      // The client cannot transmit or hear of the deletion while this process is blocked.
      const unsent = chat.send({ text: { body: 'Queued before' } });
      const script = `const parley = (await import('@parley/server')).createParley({ url: process.argv[1], token: process.argv[2] });
        await parley.deleteConversation({ conversation: 'room' });
        await parley.upsertConversation({ key: 'room', members: [{ user: 'ana' }, { user: 'eve' }] });`;
      execFileSync(
        process.execPath,
        ['--input-type=module', '-e', script, fixture.server.url, app.token],
        { cwd: ROOT },
      );
      await assert.rejects(unsent.accepted, { reason: /CONVERSATION_UNKNOWN|CANCELED/ });
      await waitFor(() => chat.info.get().memberCount === 2, 'the new conversation', WAIT);
      await chat.send({ text: { body: 'Sent after' } }).accepted;
    } finally {
      await client.stop();
    }
    await schedule('Scheduled after');
    await fixture.runSql('update scheduled_items set due_at = now(), attempt_at = now()');
    const waiting = `select from scheduled_items where kind = 'message' and state in ('pending', 'sending')`;
    await waitFor(async () => (await fixture.runSql(waiting)).length === 0, 'both items', WAIT);
    assert.deepEqual(await readTexts(parley, 'room'), ['Sent after', 'Scheduled after']);
  });

  describe('from another chat service', () => {
    let plainToken: string;
    let token: string;

    before(async () => {
      plainToken = (await fixture.createApplication('moved')).token;
      const request = { name: 'import', scopes: ['server', 'import'], application: 'moved' };
      token = (await fixture.admin.createToken(request)).text;
    });

    it('keeps its dates when the manual’s script imports it, also twice', async () => {
      const blocks = readManualBlocks('docs/build').filter(({ page }) =>
        page.includes('move-from-another'),
      );
      const readCode = (wanted: string) =>
        blocks.find(({ language }) => language === wanted)?.code ?? assert.fail();
      const { root: cwd, url } = fixture.server;
      writeFileSync(join(cwd, 'history.json'), readCode('json'));
      writeFileSync(join(cwd, 'import.mjs'), readCode('js'));
      symlinkSync(join(ROOT, 'node_modules'), join(cwd, 'node_modules'));
      const env = { CHAT_URL: url, CHAT_TOKEN: token };
      for (let run = 0; run < 2; run++)
        await promisify(execFile)(process.execPath, ['import.mjs'], { cwd, env });
      const members = [{ user: 'ana' }, { user: 'ben' }];
      const repeated = {
        users: [],
        conversations: [{ members }, { members: members.toReversed() }],
      };
      writeFileSync(join(cwd, 'history.json'), JSON.stringify(repeated));
      await assert.rejects(promisify(execFile)(process.execPath, ['import.mjs'], { cwd, env }), {
        stderr: /\["ana","ben"\] appears twice/,
      });

      const parley = connect(token);
      const source = JSON.parse(readCode('json')) as {
        conversations: { createTimeMs: number; messages: { text: string; timeMs: number }[] }[];
      };
      const listed = await waitFor(
        async () => {
          const { conversations } = await parley.listConversations({
            activeUntilMs: Date.UTC(2025, 0),
          });
          return conversations.length === 2 && conversations[0]?.key === 'order-7' && conversations;
        },
        'the conversations in order of their last message',
        WAIT,
      );
      for (const [index, { createTimeMs, messages }] of source.conversations.entries()) {
        const conversation = listed[index] ?? assert.fail();
        assert.deepEqual(
          [conversation.createTimeMs, conversation.updateTimeMs],
          [createTimeMs, messages.at(-1)?.timeMs],
        );
        assert.deepEqual(
          await readMessages(parley, conversation.key),
          messages.map(({ text, timeMs }) => ({ text, timeMs })),
        );
      }
      const search = { query: 'arrived', untilTimeMs: Date.UTC(2025, 0) };
      await waitFor(
        async () => (await parley.searchMessages(search)).hits.length === 1,
        'a hit before 2025',
        WAIT,
      );
    });

    it('keeps the dates of a batch, a thread and a former member’s message', async () => {
      const parley = connect(token);
      await parley.upsertUser({ id: 'former' });
      await parley.batchUpsertConversations({
        conversations: [{ key: 'old', createTimeMs: OLD_MS }],
      });
      const times = Array.from({ length: 300 }, (_, index) => OLD_MS + index * 86_400_000);
      const messages = times.map((timeMs, index) => ({
        conversation: 'old',
        sender: 'former',
        body: {
          message: { text: { body: 'Hello' }, origin: { timeMs }, threadRoot: index % 2 ? 2 : 0 },
        },
      }));
      const { results } = await parley.batchSendMessages({ messages });
      assert.deepEqual(
        results.map(({ commit }) => commit?.timeMs),
        times,
      );
    });

    it('is rejected if its dates would be lost, or without the import scope', async () => {
      const parley = connect(token);
      const request = { key: 'used', createTimeMs: OLD_MS };
      await assert.rejects(connect(plainToken).upsertConversation(request), {
        reason: 'SCOPE_REQUIRED',
      });
      for (const createTimeMs of [OLD_MS / 1000, OLD_MS * 1000, -1])
        await assert.rejects(
          parley.upsertConversation({ ...request, createTimeMs }),
          /milliseconds/,
        );
      await parley.upsertConversation({ key: 'used' });
      await assert.rejects(parley.upsertConversation(request), /cannot backdate/);
      await assert.rejects(parley.upsertConversation({ ...request, ifMatch: '*' }), /ifMatch/);
      await parley.upsertConversation({ ...request, key: 'deleted' });
      await parley.deleteConversation({ conversation: 'deleted' });
      await assert.rejects(
        parley.upsertConversation({ ...request, key: 'deleted' }),
        /cannot backdate/,
      );
    });
  });
});
