// @covers services/team/user-data clients/sdk/src/workspace
/** Tests drafts, saved messages and folders with two SDK clients of one account and a real server. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import {
  type Client,
  createClient,
  type DraftStore,
  memoryStore,
  openThread,
  syncUserData,
  type UserData,
} from '@parley/sdk';
import { type Auth, createAuth } from '@parley/sdk/auth';
import { endToEnd } from '@parley/sdk/e2ee';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const ACCOUNT = { username: 'ana', password: 'correct horse battery' };
const server = new ServerUnderTest();

class Device {
  readonly auth: Auth = createAuth({ url: server.url });
  readonly store = memoryStore();
  readonly rejections: string[] = [];
  e2ee = endToEnd();
  client!: Client;
  data!: UserData;

  async start(): Promise<void> {
    this.e2ee = endToEnd();
    const { store, e2ee, auth } = this;
    const transports = [await nodeWebSocket()];
    this.client = createClient({
      url: server.url,
      credential: auth.credential,
      store,
      transports,
      e2ee,
    });
    await this.client.start();
    this.data = await syncUserData(this.client, {
      onRejected: ({ reason }) => this.rejections.push(reason),
    });
    await waitFor(() => this.client.connection.get().phase === 'live', 'a live connection');
    await this.data.flush();
  }

  stop(): Promise<void> {
    this.data.stop();
    return this.client.stop();
  }

  draft(id: string): DraftStore {
    return this.client.conversation(id).draft;
  }

  type(id: string, text: string): Promise<void> {
    this.draft(id).set({ text });
    return this.data.flush();
  }

  waitForDraft(id: string, text: string): Promise<boolean> {
    return waitFor(() => this.draft(id).get().text === text, `the draft "${text}"`);
  }

  put(record: object): Promise<unknown> {
    return this.client.call('UserData.Put', record);
  }

  async fetchValue(key: string): Promise<string> {
    type Page = { records?: { key: string; value?: string }[] };
    const { records } = await this.client.call<Page>('UserData.List', {});
    return records?.find((record) => record.key === key)?.value ?? '';
  }
}

async function readTable(): Promise<string[]> {
  const connection = findRunningPostgres(server.dataDir) ?? assert.fail();
  const client = new pg.Client({ ...connection, password: connection.password.reveal() });
  await client.connect();
  const query = `select encode(key_hash || encrypted, 'escape') as text from user_data`;
  const { rows } = await client.query<{ text: string }>(query);
  await client.end();
  return rows.map(({ text }) => text);
}

describe('user data', () => {
  let laptop: Device;
  let phone: Device;

  before(async () => {
    await server.start();
    [laptop, phone] = [new Device(), new Device()];
    await laptop.auth.signUp(ACCOUNT);
    await laptop.start();
    await waitFor(() => laptop.e2ee.state.get().phase === 'ready', 'keys');
    await phone.auth.logIn(ACCOUNT);
    await phone.start();
  });
  after(async () => {
    await Promise.allSettled([laptop, phone].map(async (device) => device.stop()));
    await server.remove();
  });

  async function createGroup(): Promise<string> {
    const group = laptop.client.createGroup({ name: 'Crew', members: [] });
    await group.send({ text: { body: 'hello' } }).accepted;
    await waitFor(() => phone.client.conversation(group.id).info.get().onServer, 'the group');
    return group.id;
  }

  it('shares a draft after a pause, and clears it on a device that was offline when it was sent', async () => {
    const id = await createGroup();
    laptop.draft(id).set({ text: 'See you at' });
    await phone.waitForDraft(id, 'See you at');
    await laptop.stop();
    await phone.client.conversation(id).send({ text: { body: 'See you at six' } }).accepted;
    await waitFor(async () => (await phone.fetchValue(id)) === '', 'the deletion');
    await laptop.start();
    assert.deepEqual([laptop.draft(id).get().text, await laptop.fetchValue(id)], ['', '']);
  });

  it('shares an unread mark, and ignores malformed marks and those left by an earlier client', async () => {
    const id = await createGroup();
    const [here, there] = [laptop.client.conversation(id), phone.client.conversation(id)];
    const timeline = here.timeline();
    await waitFor(() => timeline.get().rows.some(({ is }) => is === 'message'), 'the message');
    await laptop.put({ kind: 'unread', key: `${id}/2`, value: '{"from":"x"}' });
    laptop.data.unread.set(here, timeline, 2);
    timeline.close();
    await waitFor(() => there.info.get().unreadFrom === 2, 'the mark');
    assert.equal(there.info.get().unread, 1);
    assert.equal(phone.data.unread.get().length, 1);
    await waitFor(async () => {
      // An earlier client clears only the flag.
      const request = { conversationId: id, me: {}, updateMask: ['markedUnread'] };
      await phone.client.call('Conversations.SetMyState', request);
      return !here.info.get().markedUnread;
    }, 'the cleared flag');
    assert.equal(here.info.get().unread, 0);
    here.markUnread();
    assert.equal(here.info.get().unreadFrom, undefined);
    await waitFor(() => phone.data.unread.get().length === 0, 'the deletion');
  });

  it('keeps the text that a user is typing, and shares it after the next edit', async () => {
    const id = await createGroup();
    phone.data.stop();
    phone.draft(id).set({ text: 'mine' });
    await laptop.type(id, 'theirs');
    await phone.stop();
    await phone.start();
    assert.equal(phone.draft(id).get().text, 'mine');
    assert.match(await phone.fetchValue(id), /theirs/);
    await phone.type(id, 'mine!');
    await laptop.waitForDraft(id, 'mine!');
  });

  it('encrypts the draft of an encrypted conversation, and rejects a forged one', async () => {
    const id = await createGroup();
    await laptop.e2ee.enable(id);
    await waitFor(() => phone.client.conversation(id).info.get().encrypted, 'encryption');
    await phone.type(id, 'typed without keys');
    assert.equal(await phone.fetchValue(id), '');
    await phone.e2ee.recover(await laptop.e2ee.newRecoveryCode());
    await phone.type(id, 'secret 🙂');
    await laptop.waitForDraft(id, 'secret 🙂');
    await laptop.e2ee.changeKeys();
    await phone.type(id, 'new secret');
    await laptop.waitForDraft(id, 'new secret');
    const value = await phone.fetchValue(id);
    const [, ciphertext = ''] = /^\{"ciphertext":"([^"]+)"\}$/.exec(value) ?? assert.fail(value);
    const bytes = Buffer.from(ciphertext, 'base64');
    assert.ok(!bytes.includes('secret'));
    assert.equal(bytes.readUInt32BE(1), 2, 'the draft uses the rotated key');
    for (const forged of ['{"text":"forged"}', '{"ciphertext":"!"}', 'null']) {
      await phone.put({ kind: 'draft', key: id, value: forged });
      await laptop.data.flush();
      assert.equal(laptop.draft(id).get().text, 'new secret');
    }
  });

  it('shares a thread’s draft separately from the conversation’s', async () => {
    const id = await createGroup();
    const { draft } = openThread(phone.client.conversation(id), 2);
    const unsubscribe = draft.subscribe(() => undefined);
    openThread(laptop.client.conversation(id), 2).draft.set({ text: 'reply' });
    await laptop.data.flush();
    await waitFor(() => draft.get().text === 'reply', 'the thread’s draft');
    unsubscribe();
    assert.equal(phone.draft(id).get().text, '');
  });

  it('keeps a draft on the device until its conversation exists', async () => {
    const { id } = laptop.client.direct(laptop.client.me.get().userId);
    await laptop.type(id, 'first words');
    assert.equal(await laptop.fetchValue(id), '');
  });

  it('sends queued changes after a restart, and merges them with those of another device', async () => {
    const [first, second] = [await createGroup(), await createGroup()];
    const work = laptop.data.folders.create('Work');
    await waitFor(() => phone.data.folders.get().length === 1, 'the folder');
    phone.data.stop();
    phone.data.folders.assign(first, work);
    phone.data.saved.set(first, 2, true);
    await phone.stop();
    laptop.data.folders.assign(second, work);
    await phone.start();
    await waitFor(() => laptop.data.saved.has(first, 2), 'the saved message');
    await laptop.data.flush();
    assert.deepEqual(laptop.data.folders.get()[0]?.conversationIds, [first, second].sort());
  });

  it('removes a record whose deletion the server no longer lists, across several pages', async () => {
    const { conversationId, sequence } = phone.data.saved.get()[0] ?? assert.fail();
    await phone.stop();
    laptop.data.saved.set(conversationId, sequence, false);
    await laptop.data.flush();
    for (let i = 0; i < 200; i++) await laptop.put({ kind: 'saved', key: `gone${i}` });
    for (let i = 0; i < 5; i++)
      await laptop.put({ kind: 'draft', key: `big${i}`, value: 'x'.repeat(40_000) });
    await laptop.put({ kind: 'saved', key: `${conversationId}/1`, value: '{}' });
    await phone.start();
    assert.deepEqual(
      phone.data.saved.get().map((saved) => saved.sequence),
      [1],
    );
  });

  it('undoes and reports a change that exceeds a limit', async () => {
    for (let i = 1; i < 20; i++) await laptop.put({ kind: 'folder', key: `f${i}`, value: '{}' });
    laptop.data.folders.create('One too many');
    await laptop.data.flush();
    assert.deepEqual(laptop.rejections, ['QUOTA_EXCEEDED']);
    assert.equal(laptop.data.folders.get().length, 20);
  });

  it('encrypts records at rest, exports them, and erases them with the account', async () => {
    const rows = await readTable();
    assert.ok(rows.length > 20);
    assert.doesNotMatch(rows.join(), /"Work|xxxxxxxx|"cnv_/);
    const headers = { authorization: `Bearer ${(await laptop.auth.credential('start')).token}` };
    const link = await fetch(`${server.url}/v1/export`, { method: 'POST', headers });
    const zip = await fetch(server.url + ((await link.json()) as { url: string }).url);
    const path = join(server.dataDir, 'export.zip');
    writeFileSync(path, Buffer.from(await zip.arrayBuffer()));
    const archive = await openArchive(path, () => undefined);
    assert.match(await readText(await archive.open('account.json')), /"userData"[^]*Work/);
    archive.close();
    const body = JSON.stringify({ password: ACCOUNT.password, messages: 'keep' });
    const json = { ...headers, 'content-type': 'application/json' };
    assert.ok(
      (await fetch(`${server.url}/v1/users/me`, { method: 'DELETE', headers: json, body })).ok,
    );
    await waitFor(async () => (await readTable()).length === 0, 'the erasure');
  });
});
