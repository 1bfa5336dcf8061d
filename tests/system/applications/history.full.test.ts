// @covers services/import-export services/accounts/privacy
// @no-rerun
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { after, before, describe, it } from 'mocha';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { openArchive } from '../../../services/import-export/formats/archive.ts';
import { ImportReport } from '../../../services/import-export/import/import-report.ts';
import { Importer } from '../../../services/import-export/import/importer.ts';
import { readHistory } from '../../../services/import-export/import/read-history.ts';
import { createMemoryArchive } from '../../../services/import-export/testing/memory-archive.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';
import { MediaClient } from '../../harness/users/media-client.ts';

type Files = Record<string, string>;
type Line = Record<string, unknown>;

let fixture: ApplicationsFixture;
let shop: TestApplication;
let agent: TestUser;
let buyer: TestUser;
let deleted: string;

async function unzip(bytes: Uint8Array): Promise<Files> {
  const path = join(fixture.server.root, `${randomUUID()}.zip`);
  writeFileSync(path, bytes);
  const archive = await openArchive(path, (what) => assert.fail(what));
  const files: Files = {};
  for (const name of archive.files.keys()) files[name] = await readText(await archive.open(name));
  archive.close();
  return files;
}

async function exportAsAdmin(request: object = {}): Promise<Files> {
  const { exportId } = await fixture.admin.startExport(request);
  const chunks: Uint8Array[] = [];
  while (chunks.at(-1)?.length !== 0)
    chunks.push((await fixture.admin.readExport({ exportId })).data);
  return unzip(Buffer.concat(chunks));
}

async function exportOwn(user: TestUser): Promise<Files> {
  const { url } = await user.call<{ url: string }>('POST /v1/export');
  const response = await fetch(new URL(url, fixture.server.url));
  return unzip(new Uint8Array(await response.arrayBuffer()));
}

/** Imports into the same server under a new source name, which only the CLI prevents. */
async function importFiles(files: Files): Promise<ImportReport> {
  const archive = createMemoryArchive(files);
  const { history } = await readHistory(archive, undefined, new ImportReport());
  const source = `parley ${randomUUID()}`;
  await new Importer({
    port: fixture.admin,
    archive,
    history,
    source,
    existing: 'new',
    pause,
    onProgress: () => undefined,
  }).run();
  history.spool.close();
  return history.report;
}

function findLines(files: Files, fields: Line): Line[] {
  return Object.entries(files)
    .filter(([name]) => name.endsWith('.jsonl'))
    .flatMap(([, text]) => text.split('\n').filter(Boolean))
    .map((line) => JSON.parse(line) as Line)
    .filter((line) => Object.entries(fields).every(([name, value]) => line[name] === value));
}

/** Creates a conversation with one system message. */
async function createConversation(
  { backend }: TestApplication,
  route: string,
  fields: object,
  text: string,
): Promise<string> {
  const { conversationId } = await backend.call<{ conversationId: string }>(route, fields);
  await backend.call('POST messages', { conversation: `parley:${conversationId}`, text });
  return conversationId;
}

describe("exporting and importing applications' data", () => {
  before(async () => {
    fixture = await ApplicationsFixture.start();
    shop = await fixture.createApplication('shop');
    agent = await fixture.createStaff('agent');
    await shop.admit(agent);
    buyer = await shop.signIn('buyer-7', { name: 'Zoe Buyer' });
    const stranger = await shop.signIn('stranger', { name: 'Sam Stranger' });
    const users = ['buyer-7', `parley:${agent.userId}`];
    const members = users.map((user) => ({ user }));
    const order = await createConversation(shop, 'PUT conversations/order', { members }, 'Shipped');
    await createConversation(shop, 'POST conversations:direct', { users }, 'Ticket opened');
    deleted = await createConversation(shop, 'PUT conversations/old', { members }, 'Cancelled');
    await fixture.admin.addHold({ of: deleted, reason: 'case 1' });
    await shop.backend.call('DELETE conversations/old');
    const entities = [{ type: 'mention', length: 6, userId: stranger.userId }];
    await buyer.call(`POST /v1/conversations/${order}/messages`, {
      body: { message: { text: { body: 'Thanks', entities } } },
    });
    const { mediaId } = await shop.backend.call('POST files', {
      name: 'a.txt',
      mimeType: 'text/plain',
      data: btoa('Invoice 7'),
    });
    await shop.backend.call('POST messages', {
      conversation: 'order',
      body: { message: { attachments: [{ mediaId, name: 'a.txt' }] } },
    });
    const { group_id } = await agent.call('POST /create-group', { group_name: 'Staff' });
    await agent.call('POST /send-message', { group_id, content: 'Lunch' });
  });

  after(() => fixture.stop());

  it('marks the lines of an application, including system messages in DMs', async () => {
    const files = await exportAsAdmin();
    for (const line of [
      { type: 'application_person', application: 'shop', externalId: 'buyer-7' },
      { type: 'application_conversation', application: 'shop', key: 'order' },
      { type: 'application_conversation', kind: 'direct' },
      { type: 'application_message', sender: SYSTEM_USER_ID, text: 'Ticket opened' },
      { type: 'person', application: undefined, username: 'agent' },
      { type: 'message', application: undefined, text: 'Lunch' },
    ])
      assert.equal(findLines(files, line).length, 1, JSON.stringify(line));
    assert.ok(Object.values(files).includes('Invoice 7'));
  });

  it('exports only the held content of a deleted conversation', async () => {
    assert.ok(!JSON.stringify(await exportAsAdmin()).includes(deleted));
    await assert.rejects(exportAsAdmin({ conversationId: deleted }), /conversation not found/);
    assert.match(
      JSON.stringify(await exportAsAdmin({ conversationId: deleted, held: true })),
      /Cancelled/,
    );
  });

  it("imports the workspace, and reports the application's data as skipped", async () => {
    const report = await importFiles(await exportAsAdmin());
    assert.partialDeepStrictEqual(report.counts, {
      people: { imported: 1 },
      conversations: { read: 3, imported: 1, skipped: 2 },
      messages: { read: 5, imported: 1, skipped: 4 },
      files: { read: 1, imported: 0, skipped: 1 },
    });
    assert.equal(report.isComplete, false);
    assert.match(JSON.stringify(report.entries), /messages of applications.*\(shop\)/);
    const messages = findLines(await exportAsAdmin(), { type: 'message' });
    assert.deepEqual(
      messages.map(({ text }) => text),
      ['Lunch', 'Lunch'],
    );
  });

  it('lets a user export their own data, without the profile of a stranger whom they mentioned', async () => {
    const files = await exportOwn(buyer);
    assert.match(files['account.json'] ?? '', /buyer-7/);
    assert.match(files['index.html'] ?? '', /<summary>agent<\/summary>.*System.*Ticket opened/s);
    assert.doesNotMatch(JSON.stringify(files), /Stranger|Lunch|Cancelled/);
    assert.equal((await importFiles(files)).counts.messages.imported, 0);
  });

  it('does not name a hidden customer whom staff mention in a note to self', async () => {
    const { userId } = await shop.signIn('hidden', { name: 'Hal Hidden' });
    const text = { body: 'Who?', entities: [{ type: 'mention', length: 3, userId }] };
    await agent.call(`POST /v1/conversations/direct:${agent.userId}/messages`, {
      body: { message: { text } },
    });
    assert.equal((await agent.request(`GET /v1/users/${userId}`)).status, 404);
    const exported = JSON.stringify(await exportOwn(agent));
    assert.ok(!exported.includes('Hal Hidden'));
    assert.match(exported, /Zoe Buyer/);
  });

  it('stores a file once under many names, which an import keeps', async () => {
    const client = new MediaClient(fixture.server, agent.accessToken, agent.userId);
    const mediaId = await client.upload(Buffer.from('Same bytes'), { mimeType: 'text/plain' });
    const { conversationId } = await agent.call<{ conversationId: string }>(
      'POST /v1/conversations',
      { requestId: randomUUID(), name: 'Copies' },
    );
    const names = ['one.txt', 'two.txt', 'three.txt'];
    for (const name of names)
      await agent.call(`POST /v1/conversations/${conversationId}/messages`, {
        body: { message: { text: { body: 'Copy' }, attachments: [{ mediaId, name }] } },
      });
    const own = await exportOwn(agent);
    assert.equal(Object.values(own).filter((text) => text === 'Same bytes').length, 1);
    assert.match(own['index.html'] ?? '', /one\.txt"[^>]*>three\.txt/);
    await importFiles(await exportAsAdmin({ conversationId }));
    const all = await exportAsAdmin();
    const imported = findLines(all, { text: 'Copy' })
      .filter((line) => line['conversation'] !== conversationId)
      .flatMap((line) => line['files'] as { name: string; path: string }[]);
    assert.deepEqual(
      imported.map(({ name, path }) => [name, all[path]]),
      names.map((name) => [name, 'Same bytes']),
    );
  });

  it('imports the built-in application with a warning until it is tightened', async () => {
    const builtIn = await fixture.openBuiltIn();
    const [ann] = [await builtIn.signIn('ann'), await builtIn.signIn('hidden-id')];
    const conversationId = await createConversation(
      builtIn,
      'POST conversations:direct',
      { users: ['ann', 'hidden-id'] },
      'Matched',
    );
    await builtIn.backend.call('POST messages', {
      sender: 'ann',
      recipient: 'hidden-id',
      text: 'Hi',
    });
    assert.doesNotMatch(JSON.stringify(await exportOwn(ann)), /hidden-id/);
    const loose = await importFiles(await exportAsAdmin({ conversationId }));
    assert.deepEqual(loose.counts.messages, { read: 2, imported: 1, skipped: 1 });
    assert.match(JSON.stringify(loose.entries), /people of the built-in application/);
    assert.doesNotMatch(JSON.stringify(loose.entries), /unknown field/);
    await fixture.tighten();
    const { counts } = await importFiles(await exportAsAdmin({ conversationId }));
    assert.ok(Object.values(counts).every(({ imported }) => imported === 0));
  });

  it("omits an application from a dismissed staff member's own export", async () => {
    assert.match(JSON.stringify(await exportOwn(agent)), /Shipped/);
    await shop.backend.call('PUT conversations/order', { members: [{ user: 'stranger' }] });
    await fixture.admin.dismissStaff({ name: 'shop', user: agent.userId });
    const hasLeft = async () =>
      !JSON.stringify(await agent.call('GET /v1/conversations')).match(/Ticket opened|"order"/);
    await waitFor(hasLeft, 'the dismissal');
    assert.doesNotMatch(JSON.stringify(await exportOwn(agent)), /Shipped|Ticket opened|Zoe/);
    assert.match(JSON.stringify(await exportAsAdmin({ user: agent.userId, held: true })), /Zoe/);
  });

  it('erases a user, and keeps a DM that only the backend can read', async () => {
    await fixture.admin.removeHold({ of: deleted });
    await shop.backend.call('DELETE users/buyer-7');
    const isErased = async () =>
      (await fixture.admin.getErasure({ user: buyer.userId })).state === 'resting';
    await waitFor(isErased, 'the erasure', { timeoutMs: 90_000, intervalMs: 250 });
    const exported = JSON.stringify(await exportAsAdmin());
    assert.doesNotMatch(exported, /Zoe|buyer-7/);
    for (const text of [/Shipped/, /Ticket opened/]) assert.match(exported, text);
  });
});
