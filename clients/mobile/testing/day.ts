/** The servers, phones and user that the chapters of a scenario share. */
import { afterAll, beforeAll, describe, it } from '@jest/globals';
import { closeBrowser, DayServer, type Person } from '../../../tests/browser/mobile/day-server.ts';
import { stopNetwork } from '../../../tests/browser/mobile/phone-network.ts';
import { Phone } from './phone.ts';
import { see } from './screen.ts';

class Day {
  server!: DayServer;
  phone!: Phone;
  /** The phone's user. The joining chapter sets it. */
  user!: Person;
  readonly #servers: DayServer[] = [];
  readonly #phones: Phone[] = [];

  /** The server stops at the end of the chapter. */
  async startServer(env?: Parameters<typeof DayServer.launch>[0]): Promise<DayServer> {
    const server = await DayServer.launch(env);
    this.#servers.push(server);
    return server;
  }

  createPhone(): Phone {
    const phone = new Phone();
    this.#phones.push(phone);
    return phone;
  }

  /** Shows the chat list on the day's phone, and signs in first if necessary. */
  async resume(): Promise<void> {
    const isNew = (this.user as Person | undefined) === undefined;
    if (isNew) this.user = await this.server.signUp('Mia Novak');
    if (isNew || !this.phone.isRunning) await this.phone.launch(isNew ? { as: this.user } : {});
    await see({ role: 'heading', name: 'Chats' });
  }

  async endChapter(): Promise<void> {
    await Promise.all([this.server, ...this.#servers].map((server) => server.closeClients()));
    await Promise.all(this.#servers.splice(0).map((server) => server.stop()));
  }

  async end(): Promise<void> {
    await this.endChapter();
    for (const phone of this.#phones) await phone.remove();
    await Promise.all([closeBrowser(), stopNetwork(), this.server.stop()]);
  }
}

export const day = new Day();

beforeAll(async () => {
  day.server = await DayServer.launch();
  day.phone = day.createPhone();
});
afterAll(() => day.end());

export function chapter(name: string, defineSteps: () => void, { signedIn = true } = {}): void {
  describe(name, () => {
    if (signedIn) beforeAll(() => day.resume());
    defineSteps();
    afterAll(() => day.endChapter());
  });
}

/** After a failure, the next step starts at the chat list of the day's phone. */
export function step(name: string, run: () => Promise<void>): void {
  it(name, async () => {
    try {
      await run();
    } catch (error) {
      day.phone.goOnline();
      day.phone.setFreeBytes();
      await day.phone.restart().catch(() => undefined);
      throw error;
    }
  });
}
