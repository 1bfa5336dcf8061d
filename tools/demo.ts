/**
 * Populates a new, running server with sample users and conversations: `npm run demo -- [url]`. Afterwards, sign in as
 * `jomarsh` with the password below. The users have a team's layout and notification level.
 */
import {
  type Client,
  type Conversation,
  createChannel,
  createClient,
  memoryStore,
} from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';

const PASSWORD = 'correct horse';
type Line = readonly [from: DemoUser, text: string];
interface DemoUser {
  readonly id: string;
  readonly client: Client;
}

const url = process.argv[2] ?? 'http://127.0.0.1:8080';
const transports = [await nodeWebSocket()];
const jo = await createUser('jomarsh', 'Jo Marsh');
const ana = await createUser('ana', 'Ana Ruiz');
const ivo = await createUser('ivo', 'Ivo Petrović');
const noor = await createUser('noor', 'נור אלון');
const yuki = await createUser('yuki', '結城 ゆき');

await chatWithJo(yuki, [[yuki, '写真をありがとう！とてもきれい。']]);
await chatWithJo(noor, [
  [jo, 'Did the parts for the winch come?'],
  [noor, 'כן, הכול הגיע אתמול: 12 חלקים, כולל Harken 40.2 החדש.'],
]);
const group = jo.client.createGroup({ name: 'Crew 48', members: [ana.id, ivo.id, noor.id] });
await sendLines(
  ({ client }) => client.conversation(group.id),
  [
    [jo, 'Who takes the early watch on Friday?'],
    ...Array.from({ length: 100 }, (_, i): Line => [i % 3 ? ivo : ana, `Log, mile ${i + 1}`]),
    [ivo, 'Wind north-west, 4 to 5, later 6. We reef before the point.'],
  ],
);
for (const [name, topic, lines] of [
  ['general', 'News for the whole club', [[ana, 'The season opens on Saturday. Bring gloves.']]],
  [
    'repairs',
    'Boats, sails and engines',
    [
      [ivo, 'The bilge pump is fixed.'],
      [noor, 'Thanks! The winch is next.'],
    ],
  ],
] as const) {
  const members = [ana.id, ivo.id, noor.id, yuki.id];
  const { id } = await createChannel(jo.client, { name, topic, members });
  await sendLines(({ client }) => client.conversation(id), lines);
}
await chatWithJo(ana, [
  [ana, 'The harbour office wants the tide tables: https://charts.example/north-channel'],
  [ana, '🙄'],
  [jo, 'The gauge at the pier broke in March, so I must compute them.\n\nGive me until noon.'],
]);
await Promise.all([jo, ana, ivo, noor, yuki].map(({ client }) => client.stop()));
process.stdout.write(`Open ${url} and sign in as jomarsh, password: ${PASSWORD}\n`);

async function createUser(username: string, displayName: string): Promise<DemoUser> {
  const auth = createAuth({ url });
  const { userId } = await auth.signUp({ username, displayName, password: PASSWORD });
  const client = createClient({
    url,
    credential: (why) => auth.credential(why),
    store: memoryStore(),
    transports,
  });
  await client.start();
  await client.call('Notifications.UpdateSettings', { layout: 'workspace', level: 'mentions' });
  return { id: userId, client };
}

function chatWithJo(other: DemoUser, lines: readonly Line[]): Promise<void> {
  return sendLines((from) => from.client.direct(from === jo ? other.id : jo.id), lines);
}

/** Sends the lines sequentially, so that everyone sees them in this order. */
async function sendLines(
  at: (from: DemoUser) => Conversation,
  lines: readonly Line[],
): Promise<void> {
  for (const [from, body] of lines) await at(from).send({ text: { body } }).accepted;
}
