// @gate
// @no-rerun
/** Tests the features that a real server provides for encrypted conversations even though it only sees ciphertext. */
import assert from 'node:assert/strict';
import { type Client, type Conversation, createClient, memoryStore } from '@parley/sdk';
import { type Auth, botCredential, createAuth } from '@parley/sdk/auth';
import { type EndToEnd, endToEnd } from '@parley/sdk/e2ee';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { CLEAN_ENV } from '../../harness/clean-env.ts';
import { createUser } from '../conformance/accounts.ts';
import { MediaClient, createRandomBytes, type Json } from '../../harness/users/media-client.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';
import { execParley } from '../../harness/cli.ts';
import { describeChatRecovery } from './chat-recovery.ts';

/** The interface that the client uses to decrypt rows. */
type EncryptionPort = ReturnType<EndToEnd['connect']>;

const WELCOME = Buffer.from('0001000300010000', 'hex');
const SCHEME = { scheme: 'parley.mls', version: 1 };

function createMlsCommit(mlsEpoch: number, more: Json = {}): Json {
  const ciphertext = WELCOME.toString('base64');
  return { sealed: { ...SCHEME, kind: 'commit', mlsEpoch, ciphertext, ...more } };
}

function createRandomCiphertext(mlsEpoch: number, more: Json = {}): Json {
  const ciphertext = createRandomBytes(300).toString('base64');
  return { sealed: { ...SCHEME, kind: 'app', mlsEpoch, ciphertext, countable: true, ...more } };
}

/** An SDK client in Node, which does not persist anything across restarts. */
class SdkClient {
  readonly e2ee = endToEnd();
  /** The text of each incoming message that this client was notified about. */
  readonly received: string[] = [];
  client!: Client;

  async start(
    url: string,
    token: string | Auth['credential'],
    phase: 'ready' | 'locked',
  ): Promise<void> {
    const { e2ee } = this;
    const credential = typeof token === 'string' ? botCredential({ url, token }) : token;
    const transports = [await nodeWebSocket()];
    this.client = createClient({ url, credential, store: memoryStore(), transports, e2ee });
    this.client.on('message', ({ row }) => this.received.push(row.content?.text?.body ?? ''));
    await this.client.start();
    await waitFor(() => e2ee.state.get().phase === phase, `the keys are ${phase}`);
  }

  waitForText(text: string): Promise<boolean> {
    return waitFor(() => this.received.includes(text), `"${text}" is heard`);
  }

  /** Tries to decrypt messages supplied by someone else, using this client's keys. */
  async opens(id: string, messages: readonly Json[]): Promise<readonly string[]> {
    const rows = messages.map((one) => ({ ...one, ...(one['content'] as Json) }));
    const sealed = rows.filter((row) => 'sealed' in row) as unknown as Parameters<
      EncryptionPort['open']
    >[1];
    const bodies = await (this.e2ee as unknown as EncryptionPort).open(id, sealed);
    return bodies.flatMap((body) => body?.message?.text?.body ?? []);
  }
}

async function sendText(chat: Conversation, body: string): Promise<void> {
  await chat.send({ text: { body } }).accepted;
}

describe('encrypted conversations', () => {
  const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on' } });
  let ana: MediaClient;
  let bob: MediaClient;
  let cyd: MediaClient;

  before(async () => {
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
    bob = await MediaClient.signUp(server, 'bob');
    cyd = await MediaClient.signUp(server, 'cyd');
    const keys = { accountKey: createRandomBytes(32).toString('base64'), lastPackage: 'AAAA' };
    for (const each of [ana, bob, cyd]) await each.requestOk('POST /v1/keys', keys);
  });
  const programs = [new SdkClient(), new SdkClient(), new SdkClient()] as const;
  const extras: SdkClient[] = [];
  after(async () => {
    for (const { client } of [...programs, ...extras]) await (client as Client | undefined)?.stop();
    await server.remove();
  });

  describeChatRecovery(server);

  const postMessage = (who: MediaClient, to: string, body: Json): Promise<Json> =>
    who.requestOk(`POST /v1/conversations/${to}/messages`, { body });
  const rejection = async (who: MediaClient, line: string, body?: unknown): Promise<string> => {
    const { status, body: responseBody } = await who.request(line, body);
    return `${status} ${String(responseBody['reason'])}`;
  };
  const founded = async (who: MediaClient, with_: MediaClient): Promise<string> => {
    const made = await postMessage(who, `direct:${with_.userId}`, createMlsCommit(0));
    return String(made['conversationId']);
  };

  it('start with a commit that provides new secrets, and are excluded from search', async () => {
    const line = `POST /v1/conversations/direct:${bob.userId}/messages`;
    const empty = { body: createMlsCommit(0, { ciphertext: 'AAAA' }) };
    assert.equal(await rejection(ana, line, empty), '400 BAD_FIELD');
    const id = await founded(ana, bob);
    // A commit for a hundred members is about this large.
    const large = Buffer.concat([
      WELCOME.subarray(0, 7),
      Buffer.from([0x80, 0x01, 0x86, 0xa0]),
      createRandomBytes(100_000),
    ]);
    await postMessage(bob, id, createMlsCommit(1, { ciphertext: large.toString('base64') }));
    await postMessage(bob, id, createRandomCiphertext(2));
    const { conversations } = await ana.requestOk('GET /v1/conversations');
    const listed = (conversations as Json[]).find((one) => one['conversationId'] === id);
    const fields = ['encryption', 'mlsEpoch', 'mlsCommit', 'messageCount'].map(
      (at) => listed?.[at],
    );
    assert.deepEqual(fields, ['mls', 2, 2, 1]);
    const search = `GET /v1/search/messages?query=hello&conversationId=${id}`;
    assert.equal(await rejection(ana, search), '400 ENCRYPTED_NO_SEARCH');
  });

  it('start encrypted if the message timer is set before the first message', async () => {
    const [one, other] = [new SdkClient(), new SdkClient()];
    for (const each of [one, other]) {
      const { token, userId } = await new RestUser(
        server.url,
        `timer${extras.push(each)}`,
      ).signUp();
      await each.start(server.url, async () => ({ token, userId }), 'ready');
    }
    const chat = one.client.direct(other.client.me.get().userId);
    await chat.update({ messageTimerMs: 60_000 });
    await sendText(chat, 'brief');
    await other.waitForText('brief');
    const { encrypted, messageTimerMs } = other.client.conversation(chat.id).info.get();
    assert.deepEqual([encrypted, messageTimerMs], [true, 60_000]);
  });

  it('can be enabled later, once every member has keys, and keep earlier messages', async () => {
    const dan = await MediaClient.signUp(server, 'dan');
    const members = [bob.userId, dan.userId];
    const made = await ana.requestOk('POST /v1/conversations', {
      requestId: crypto.randomUUID(),
      name: 'Crew',
      members,
    });
    const id = String(made['conversationId']);
    const plaintext = { message: { text: { body: 'before' } } };
    await postMessage(bob, id, plaintext);
    const line = `PATCH /v1/conversations/${id}`;
    const enable = { conversation: { encryption: 'mls' }, updateMask: ['encryption'] };
    assert.match(await rejection(bob, line, enable), /ROLE_REQUIRED/);
    assert.match(await rejection(ana, line, enable), /KEYS_EXHAUSTED/);
    await dan.requestOk('POST /v1/keys', {
      accountKey: createRandomBytes(32).toString('base64'),
      lastPackage: 'AAAA',
    });
    const { encryption, encryptedFrom, name } = await ana.requestOk(line, enable);
    assert.deepEqual([encryption, encryptedFrom, name], ['mls', 3, 'Crew']);
    const send = `POST /v1/conversations/${id}/messages`;
    assert.match(await rejection(bob, send, { body: plaintext }), /ENCRYPTION_MISMATCH/);
    assert.match(
      JSON.stringify(await dan.requestOk(`GET /v1/conversations/${id}/messages`)),
      /before/,
    );
    const search = await dan.request(`GET /v1/search/messages?query=absent&conversationId=${id}`);
    assert.equal(search.status, 200);
  });

  it('keep the files that a message lists next to its ciphertext for as long as the message exists', async () => {
    const id = await founded(bob, cyd);
    const mediaId = await bob.upload(createRandomBytes(1000), { encrypted: true });
    const file = `GET /v1/media/${mediaId}`;
    assert.equal(await rejection(cyd, file), '404 MEDIA_UNKNOWN');
    const { sequence } = await postMessage(
      bob,
      id,
      createRandomCiphertext(1, { mediaIds: [mediaId] }),
    );
    await cyd.requestOk(file);
    await bob.requestOk(`DELETE /v1/conversations/${id}/messages/${String(sequence)}`);
    assert.equal(await rejection(cyd, file), '404 MEDIA_UNKNOWN');
  });

  it('remove expired messages', async () => {
    const id = await founded(ana, cyd);
    const { sequence, timeMs } = await postMessage(
      ana,
      id,
      createRandomCiphertext(1, { expireAfterMs: 1000 }),
    );
    const isDeleted = async (): Promise<boolean> => {
      const { messages } = await cyd.requestOk(`GET /v1/conversations/${id}/messages`);
      const found = (messages as Json[]).find((one) => one['sequence'] === sequence);
      return found?.['deleted'] === true && found['content'] === undefined;
    };
    await waitFor(isDeleted);
    assert.ok(Date.now() >= Number(timeMs) + 1000, 'and not before');
  });

  it('mark a deleted edit as a control row, so that clients show no placeholder', async () => {
    const id = await founded(ana, ana);
    const { sequence } = await postMessage(
      ana,
      id,
      createRandomCiphertext(1, { countable: false }),
    );
    await ana.requestOk(`DELETE /v1/conversations/${id}/messages/${String(sequence)}`);
    const { messages } = await ana.requestOk(`GET /v1/conversations/${id}/messages`);
    const found = (messages as Json[]).find((one) => one['sequence'] === sequence);
    assert.equal(found?.['deleted'], true);
    assert.deepEqual(Object.keys(found['content'] as Json), ['delete']);
    assert.equal(typeof ((found['content'] as Json)['delete'] as Json)['target'], 'object');
  });

  it('lose their other devices and get new keys after a password change or reset', async () => {
    const account = { username: 'frida', password: 'correct horse battery' };
    await MediaClient.signUp(server, account.username);
    const signIn = async (phase: 'ready' | 'locked'): Promise<[SdkClient, Auth]> => {
      const auth = createAuth({ url: server.url });
      await auth.logIn(account);
      const program = new SdkClient();
      await program.start(server.url, (why) => auth.credential(why), phase);
      extras.push(program);
      return [program, auth];
    };
    const [laptop, auth] = await signIn('ready');
    const [phone] = await signIn('locked');
    const { code, linked } = await phone.e2ee.link();
    await laptop.e2ee.approve(code);
    await linked;
    await phone.e2ee.newRecoveryCode();
    assert.equal((await laptop.e2ee.keyHolders()).length, 2);
    const newPassword = 'a longer and better passphrase';
    await auth.changePassword({ oldPassword: account.password, newPassword });
    // Without `removeOtherDevices`, a device only sees the server's request the next time it connects. The rotation
    // invalidates the recovery key, because only the removed phone has seen it.
    (laptop.e2ee as unknown as EncryptionPort).online();
    await waitFor(() => laptop.e2ee.state.get().recoveryProblem === 'invalidated', 'the rotation');
    assert.equal((await laptop.e2ee.keyHolders()).length, 1);

    const args = ['user', 'reset-password', account.username, '--json'];
    const env = { ...CLEAN_ENV, ...server.settings };
    const { stdout } = await execParley(args, { env });
    account.password = String((JSON.parse(stdout) as Json)['password']);
    const [tablet, fresh] = await signIn('locked');
    assert.deepEqual(await tablet.e2ee.keyHolders(), []);
    assert.match(
      JSON.stringify(await fresh.askSignedIn('GET', '/v1/keys/vault?prefix=rotate')),
      /"rotate"/,
    );
  });

  it('reject guests and users without keys from groups, however they join', async () => {
    const dan = await MediaClient.signUp(server, 'keyless');
    const create = 'POST /v1/conversations';
    const group = { requestId: crypto.randomUUID(), encryption: 'mls' };
    const withDan = { ...group, members: [dan.userId] };
    assert.equal(await rejection(ana, create, withDan), '429 KEYS_EXHAUSTED');
    const { conversationId } = await ana.requestOk(create, group);
    const id = String(conversationId);
    const { code } = await ana.requestOk(`POST /v1/conversations/${id}/invites`, {
      accountsOnly: false,
    });
    const invite = `/v1/invites/${String(code)}`;
    assert.deepEqual(await dan.requestOk(`GET ${invite}`), {
      memberCount: 1,
      encrypted: true,
      accountsOnly: true,
    });
    assert.equal(await rejection(dan, `POST ${invite}:accept`, {}), '429 KEYS_EXHAUSTED');
    const guest = { inviteCode: code, displayName: 'Gus', requestId: crypto.randomUUID() };
    assert.equal(await rejection(dan, 'POST /v1/auth/guest', guest), '400 ENCRYPTION_MISMATCH');
    const keys = { accountKey: createRandomBytes(32).toString('base64'), lastPackage: 'AAAA' };
    await dan.requestOk('POST /v1/keys', keys);
    const { memberCount } = await dan.requestOk(`POST ${invite}:accept`, {});
    assert.equal(memberCount, 2);
  });

  it('admit a bot with keys to a group, where it can read from joining until removal', async () => {
    const env = { ...process.env, ...server.settings };
    const parley = (...words: string[]): Promise<{ stdout: string }> => execParley(words, { env });
    await parley('bot', 'add', 'echo');
    const token = (await parley('bot', 'token', 'echo')).stdout.trim();
    const { userId } = await botCredential({ url: server.url, token })();
    const { accessToken, userId: eveId } = await createUser(server.url, 'eve');
    const [eve, first, bot] = programs;
    const eveClient = new MediaClient(server, accessToken, eveId);
    await eve.start(server.url, accessToken, 'ready');
    const group = eve.client.encrypted?.createGroup({ name: 'crew', members: [] }) ?? assert.fail();
    const { id } = group;
    await sendText(group, 'before');
    await assert.rejects(group.members.add([userId]), { reason: 'ENCRYPTION_MISMATCH' });

    await first.start(server.url, token, 'ready');
    const code = await first.e2ee.newRecoveryCode();
    await group.members.add([userId]);
    await sendText(group, 'ping');
    await first.waitForText('ping');
    await sendText(first.client.conversation(id), 'pong');
    await eve.waitForText('pong');
    await group.members.load();
    assert.ok(group.members.get().items.some((member) => member.userId === userId));
    await waitFor(() => eve.client.people.get(userId).get()?.kind === 'bot', 'it is a bot');
    await assert.rejects(group.bots.run(userId, '/secret'), /this cannot be encrypted/);
    const run = { userId, text: '/secret', requestId: crypto.randomUUID() };
    const line = `POST /v1/conversations/${id}:run`;
    assert.equal(await rejection(eveClient, line, run), '400 ENCRYPTION_MISMATCH');
    const direct = eve.client.direct(userId);
    await sendText(direct, 'alone');
    await first.waitForText('alone');
    assert.equal(direct.info.get().encrypted, false);

    await first.client.stop();
    await bot.start(server.url, token, 'locked');
    await bot.e2ee.recover(code);
    await sendText(group, 'again');
    await bot.waitForText('again');

    await group.members.remove(userId);
    await sendText(group, 'behind');
    const { messages } = await eveClient.requestOk(`GET /v1/conversations/${id}/messages`);
    const opened = async (who: SdkClient): Promise<readonly string[]> =>
      (await who.opens(id, messages as Json[])).toSorted();
    assert.deepEqual(await opened(eve), ['again', 'before', 'behind', 'ping', 'pong']);
    assert.deepEqual(await opened(bot), ['again', 'ping', 'pong']);
  });

  it('have no group name and require a commit whenever group members change', async () => {
    const group = { requestId: crypto.randomUUID(), encryption: 'mls', members: [bob.userId] };
    const named = { ...group, name: 'crew' };
    const create = 'POST /v1/conversations';
    assert.equal(await rejection(ana, create, named), '400 ENCRYPTION_MISMATCH');
    const { conversationId, mlsEpoch } = await ana.requestOk(create, group);
    const id = String(conversationId);
    assert.equal(mlsEpoch, 1);
    await postMessage(bob, id, createMlsCommit(1));
    await postMessage(ana, id, createRandomCiphertext(2));
    await ana.requestOk(`POST /v1/conversations/${id}/members`, { userIds: [cyd.userId] });
    const late = { body: createRandomCiphertext(2) };
    const line = `POST /v1/conversations/${id}/messages`;
    assert.equal(await rejection(ana, line, late), '409 STALE_MLS_EPOCH');
    const patch = { conversation: { name: 'crew' } };
    assert.equal(
      await rejection(ana, `PATCH /v1/conversations/${id}`, patch),
      '400 ENCRYPTION_MISMATCH',
    );
  });
});
