/** The people and conversations that the tour of the mobile app shows. */
import { randomUUID } from 'node:crypto';
import { type Client, type Conversation, createClient, createPoll } from '@parley/sdk';
import { parseMarkup } from '@parley/sdk/markup';
import { mediaFiles } from '@parley/sdk/media';
import { nodeWebSocket } from '@parley/sdk/node';
import { createAuth } from '@parley/sdk/auth';
import sharp from 'sharp';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { PASSWORD } from '../user-actions.ts';
import { VIDEO, VOICE } from './phone-media.ts';

const BOAT = `<svg xmlns="http://www.w3.org/2000/svg" width="960" height="600" viewBox="0 0 320 200">
  <linearGradient id="sky" x2="0" y2="1"><stop stop-color="#f7c9a0"/><stop offset=".6" stop-color="#f6e9d8"/></linearGradient>
  <linearGradient id="sea" x2="0" y2="1"><stop stop-color="#5f9aa0"/><stop offset="1" stop-color="#0d4b55"/></linearGradient>
  <path d="M0 0h320v200H0z" fill="url(#sky)"/><circle cx="236" cy="70" r="17" fill="#fff8e8"/>
  <path d="M0 104q40-26 92-12t90 2 138-6v20H0z" fill="#7ba3a3"/><path d="M0 104h320v96H0z" fill="url(#sea)"/>
  <path d="M120 42v74H76zM126 56v60h34z" fill="#fff"/><path d="M66 121h104l-14 15H84z" fill="#7b2f23"/>
</svg>`;

export const PHOTO: Buffer = await sharp(Buffer.from(BOAT)).jpeg().toBuffer();

const toBlob = (bytes: Buffer, type: string): Blob => new Blob([new Uint8Array(bytes)], { type });
const SIZE = { width: 960, height: 600 };
const photo = { ...SIZE, blob: toBlob(PHOTO, 'image/jpeg'), name: 'boat.jpg' };
const levels = Array.from(
  { length: 64 },
  (_, i) => 30 + 220 * Math.abs(Math.sin(i * 1.7) * Math.cos(i / 5)),
);
const voice = {
  blob: toBlob(VOICE, 'audio/mp4'),
  durationMs: 14_000,
  waveform: Buffer.from(levels).toString('base64'),
};
const video = {
  ...SIZE,
  blob: toBlob(VIDEO, 'video/quicktime'),
  durationMs: 2000,
  thumbnail: photo,
  plain: true,
};
const pdf = {
  blob: toBlob(Buffer.alloc(240_000), 'application/pdf'),
  name: 'Approach to berth 14.pdf',
};

/** The caller stops the client. */
export async function startUser(
  url: string,
  username: string,
  displayName: string,
): Promise<Client> {
  const auth = createAuth({ url });
  await auth.signUp({ username, password: PASSWORD, displayName });
  const client = createClient({
    url,
    credential: (why) => auth.credential(why),
    transports: [await nodeWebSocket()],
    media: mediaFiles(),
  });
  await client.start();
  await waitFor(() => client.connection.get().phase === 'live', 'the connection');
  return client;
}

async function post(
  chat: Conversation,
  markup: string,
  options?: Parameters<Conversation['send']>[1],
) {
  await waitFor(() => chat.info.get().canSend, 'the conversation');
  const sent = chat.send(markup === '' ? {} : { text: parseMarkup(markup) }, options);
  await sent.accepted;
  return sent.key;
}

/** Returns Bo's view of the main group. */
export async function writeChats(ana: Client, bo: Client, aylin: Client): Promise<Conversation> {
  const [anaId = '', boId = '', aylinId = ''] = [ana, bo, aylin].map(({ me }) => me.get().userId);
  for (const [name, topic] of [
    ['harbor-news', 'Tides, closures and notices from the harbor office'],
    ['for-sale', 'Boats, sails and spare parts'],
  ]) {
    const request = {
      requestId: randomUUID(),
      name,
      channel: true,
      settings: { history: 'all', send: 'admins' },
    };
    const created = await bo.call<{ conversationId: string }>('Conversations.Create', request);
    const channel = bo.conversation(created.conversationId);
    await post(channel, 'High tide is at **06:12** tomorrow. The north gate stays closed.');
    await channel.update({ topic: topic ?? '' });
  }

  const name = 'Harbor festival volunteers and their families';
  const festival = aylin.createGroup({ name, members: [anaId, boId] });
  await post(festival, 'Last year', { files: [photo, photo, video] });
  await post(festival, '', { files: [video] });
  const card = {
    url: 'https://tides.example/today',
    title: 'Tide tables',
    description: 'High and low water for the next seven days',
  };
  await festival.send({ text: { body: card.url }, card }).accepted;
  await post(festival, 'مرحبًا بالجميع، نلتقي عند الميناء في الساعة 9');
  await festival.send(
    createPoll({
      question: 'Which day suits you?',
      options: ['Friday evening', 'Saturday', 'Sunday'],
    }),
  ).accepted;

  const direct = bo.direct(anaId);
  await post(direct, 'Dinner on Friday?');
  await post(ana.direct(boId), 'Yes! I will book a table for _seven_.');
  await post(
    direct,
    '**Packing list**\n- Rain jacket\n- Two `M8` shackles\n> The wind turns north at noon\n```\nchannel = 12\n```',
  );
  await post(
    direct,
    '| Day | Harbor | High tide | Wind |\n|---|---|---|---|\n| Fri | Cuxhaven | 06:12 | North, 4 to 5 |\n| Sat | Helgoland | 07:01 | Northwest, 3 |',
  );
  await post(direct, '', { files: [pdf] });
  await post(direct, `https://charts.example/${'northsea'.repeat(8)}`);
  await post(direct, 'Check [the forecast](https://weather.example/north-sea) first');

  const trip = ana.createGroup({ name: 'Sailing trip', members: [boId, aylinId] });
  await post(trip, 'Did anyone find a boat?');
  const boat = await post(aylin.conversation(trip.id), 'This is her!', { files: [photo] });
  await post(bo.conversation(trip.id), 'She looks great. Berth 14, from **Friday noon**.');
  await post(bo.conversation(trip.id), '', { files: [voice] });
  const timeline = bo.conversation(trip.id).timeline('latest');
  await waitFor(() => timeline.get().rows.some(({ key }) => key === boat), 'the photo');
  await bo.conversation(trip.id).react(boat, '😍', true).accepted;
  timeline.close();
  return bo.conversation(trip.id);
}
