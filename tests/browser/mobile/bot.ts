/** A bot for the mobile app's scenarios. Its SDK runs outside the simulated phone. */
import { type Client, createClient } from '@parley/sdk';
import { botCredential } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';
import type { DayServer } from './day-server.ts';

export { createPoll } from '@parley/sdk';
export { streamMessage } from '@parley/sdk/streaming';

/** The caller stops the client. */
export async function startBot(server: DayServer, name: string): Promise<Client> {
  const { url } = server;
  const username = name.toLowerCase();
  await server.run('bot', 'add', username, '--name', name);
  const token = (await server.run('bot', 'token', username)).trim();
  const credential = botCredential({ url, token });
  const bot = createClient({ url, credential, transports: [await nodeWebSocket()] });
  await bot.start();
  return bot;
}
