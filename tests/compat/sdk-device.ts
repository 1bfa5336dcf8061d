/** A user's device, running either the current SDK or the latest release. It only uses APIs that have been released. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type * as main from '@parley/sdk';
import type * as auth from '@parley/sdk/auth';
import type * as e2ee from '@parley/sdk/e2ee';
import type * as node from '@parley/sdk/node';
import { waitFor } from '../../core/testing/wait-for.ts';
import { installSdk, getReleasedTarball } from './packed-sdk.ts';

export type Sdk = typeof main & typeof auth & typeof e2ee & typeof node;

/** The data that only exists on the device. The cache is omitted, so a restored device has to decrypt its messages again. */
export interface DeviceState {
  readonly username: string;
  readonly session: auth.StoredSession | undefined;
  readonly own: readonly main.StorePut<main.OwnTable>[];
}

/** The content of `encrypted.json`. */
export interface EncryptedFixture {
  readonly devices: readonly [DeviceState, DeviceState];
  /** The recovery code of the first device's account. */
  readonly recoveryCode: string;
  readonly groupName: string;
  readonly conversations: readonly { readonly id: string; readonly texts: readonly string[] }[];
}

const ENTRY_POINTS = ['', '/auth', '/e2ee', '/node'].map((path) => `@parley/sdk${path}`);
const OWN_TABLES = ['meta', 'outbox', 'lanes', 'drafts', 'groups', 'marks', 'intents'] as const;
const PASSWORD = 'correct horse 2026';
/** The default of 100 key packages would only make the fixture larger. */
const KEY_PACKAGES = 4;
const WAIT = { timeoutMs: 60_000 };

export async function loadCurrentSdk(): Promise<Sdk> {
  const modules = await Promise.all(ENTRY_POINTS.map((entry): Promise<object> => import(entry)));
  return Object.assign({}, ...modules) as Sdk;
}

export async function loadReleasedSdk(parent: string): Promise<Sdk> {
  const file = join(await installSdk(getReleasedTarball(), parent), 'sdk.js');
  writeFileSync(file, ENTRY_POINTS.map((entry) => `export * from '${entry}';\n`).join(''));
  return (await import(file)) as Sdk;
}

export class SdkDevice {
  readonly e2ee: e2ee.EndToEnd;
  userId = '';
  client!: main.Client;
  readonly #sdk: Sdk;
  readonly #url: string;
  readonly #store: main.StorePort;
  readonly #sessions: auth.SessionStore;
  readonly #auth: auth.Auth;
  #username = '';

  constructor(sdk: Sdk, url: string) {
    this.#sdk = sdk;
    this.#url = url;
    this.e2ee = sdk.endToEnd({ packagesMax: KEY_PACKAGES });
    this.#store = sdk.memoryStore();
    this.#sessions = sdk.memorySessions();
    this.#auth = sdk.createAuth({ url, sessions: this.#sessions });
  }

  async signUp(username: string): Promise<this> {
    this.#username = username;
    this.userId = (await this.#auth.signUp({ username, password: PASSWORD })).userId;
    return this.#start('ready');
  }

  /** Signs in again as the same device, using the password because the stored tokens expire. */
  async restore({ username, session, own }: DeviceState): Promise<this> {
    this.#username = username;
    await this.#store.writeOwn(own, await this.#store.claim());
    await this.#sessions.save(session);
    this.userId = (await this.#auth.logIn({ username, password: PASSWORD })).userId;
    return this.#start('ready');
  }

  /** Signs in as a new device, which does not have any keys until the recovery code is entered. */
  async recover(username: string, recoveryCode: string): Promise<this> {
    this.userId = (await this.#auth.logIn({ username, password: PASSWORD })).userId;
    await this.#start('locked');
    await this.e2ee.recover(recoveryCode);
    return this;
  }

  /** Signs in as a new device, which `by` then links. */
  async link(username: string, by: SdkDevice): Promise<this> {
    this.userId = (await this.#auth.logIn({ username, password: PASSWORD })).userId;
    await this.#start('locked');
    const { code, linked } = await this.e2ee.link();
    await by.e2ee.approve(code);
    await linked;
    return this;
  }

  async stop(): Promise<DeviceState> {
    await (this.client as main.Client | undefined)?.stop();
    const own: main.StorePut<main.OwnTable>[] = [];
    for (const table of OWN_TABLES)
      for (const pair of await this.#store.readOwn(table, { from: [], through: ['\uffff'] }))
        own.push({ table, ...pair });
    return { username: this.#username, session: await this.#sessions.load(), own };
  }

  /** Waits until the conversation shows exactly these messages. */
  async expectTexts(id: string, expected: readonly string[]): Promise<void> {
    const timeline = this.client.conversation(id).timeline();
    const shown = (): string => JSON.stringify(timeline.get().rows.flatMap(formatRow));
    const wanted = JSON.stringify(expected);
    await waitFor(
      () => shown() === wanted,
      () => `${wanted}, but the device shows ${shown()}`,
      WAIT,
    );
    timeline.close();
  }

  async #start(phase: e2ee.EncryptionPhase): Promise<this> {
    this.client = this.#sdk.createClient({
      url: this.#url,
      credential: (why, url) => this.#auth.credential(why, url),
      store: this.#store,
      transports: [await this.#sdk.nodeWebSocket()],
      e2ee: this.e2ee,
    });
    await this.client.start();
    await waitFor(() => this.e2ee.state.get().phase === phase, `encryption to be ${phase}`, WAIT);
    return this;
  }
}

/** Each of the two devices sends a message, and the first device then edits its message. Returns all texts once both devices show them. */
export async function exchangeMessages(
  id: string,
  [first, second]: readonly [SdkDevice, SdkDevice],
  history: readonly string[] = [],
): Promise<readonly string[]> {
  const [question, answer] = [`Question ${history.length} for Ærø 🛶`, `Answer ${history.length}`];
  const conversation = first.client.conversation(id);
  const sent = conversation.send({ text: { body: 'Typo' } });
  await sent.accepted;
  await second.expectTexts(id, [...history, 'Typo']);
  await second.client.conversation(id).send({ text: { body: answer } }).accepted;
  await conversation.edit(sent.key, { text: { body: question } }).accepted;
  const texts = [...history, `${question} (edited)`, answer];
  for (const device of [first, second]) await device.expectTexts(id, texts);
  return texts;
}

function formatRow(row: main.Row): string[] {
  if (row.is === 'waiting') return ['(not decrypted)'];
  if (row.is !== 'message') return [];
  return [`${row.content?.text?.body ?? '(no text)'}${row.edited ? ' (edited)' : ''}`];
}
