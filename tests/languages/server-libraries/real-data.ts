/** A backend's first import, as a named application with the default rate limits and work budget. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { PAGE_MAX } from '../../../api/validation/limits.ts';
import { BATCH_ITEMS_MAX } from '../../../core/rules/field-limits.ts';
import { MIB } from '../../../core/units.ts';
import { createGroup, fetchFile } from '../../limits/backend-sweeps.ts';
import { createList, createText } from '../../limits/sized-input.ts';
import type { Libraries } from './library-fixture.ts';
import { assertSameImage, createPdf, createPhoto } from './sample-files.ts';

interface Message {
  readonly senderUserId: string;
  readonly content?: {
    message?: { text?: { body: string }; attachments: { mediaId: string; name: string }[] };
  };
}

const GROUP_COUNT = 10;
const MESSAGE_COUNT = 10_000;
const SENTENCES = [
  'Your order shipped.',
  'Grüße aus Köln!',
  'ご注文ありがとうございます。',
  'شكرا جزيلا',
  '"Thanks" 👍🏽\n<3',
];

export function describeRealData(libraries: Libraries): void {
  describe('with real amounts of data', () => {
    const users = createList(BATCH_ITEMS_MAX, (i) => ({
      id: `customer-${i}@example.org`,
      name: `Zoë Müller ${i}`,
      role: 'customer',
      custom: { orders: i },
    }));
    type User = (typeof users)[number] & { userId: string };

    it('create 1,000 users and read them back', () =>
      libraries.runEach(async ({ call }) => {
        await call('batchUpsertUsers', { users });
        const { items } = await call<{ items: User[] }>('iterateUsers', {
          role: 'customer',
          pageSize: PAGE_MAX,
        });
        const stored = items.map(({ id, name, role, custom }) => ({ id, name, role, custom }));
        assert.deepEqual(
          stored.toSorted((a, b) => a.custom.orders - b.custom.orders),
          users,
        );
      }));

    it('attach a photo and a PDF of several megabytes and read them back', async () => {
      const photo = await createPhoto();
      const files = [
        { name: 'IMG_0042.jpg', mimeType: 'image/jpeg', bytes: photo },
        { name: 'IMG_0042.jpg', mimeType: 'application/octet-stream', bytes: photo },
        { name: 'Rechnung März.pdf', mimeType: 'application/pdf', bytes: await createPdf(6) },
      ];
      await libraries.runEach(async ({ server, call }) => {
        const conversation = await createGroup(call);
        for (const { bytes, ...file } of files) {
          assert.ok(bytes.length > 3 * MIB, `${file.name} has only ${bytes.length} bytes`);
          const data = bytes.toString('base64');
          const { mediaId } = await call<{ mediaId: string }>('uploadFile', { ...file, data });
          const stored = await fetchFile(call, server.url, mediaId);
          // The server re-encodes an image to remove its camera metadata.
          if (file.mimeType === 'image/jpeg') await assertSameImage(stored, bytes);
          else assert.ok(stored.equals(bytes), `${file.name} changed`);
          const body = { message: { attachments: [{ mediaId, ...file }] } };
          const { sequence } = await call<{ sequence: number }>('sendMessage', {
            conversation,
            body,
          });
          const { message } = await call<{ message: Message }>('getMessage', {
            conversation,
            sequence,
          });
          assert.partialDeepStrictEqual(message.content, body);
          assert.ok(
            (await call('downloadFile', { mediaId, conversation, sequence })) ===
              stored.toString('base64'),
          );
        }
      });
    });

    it('send 10,000 messages in full batches and read them back', () => {
      const messages = createList(MESSAGE_COUNT, (i) => ({
        conversation: `history-${i % GROUP_COUNT}`,
        sender: users[i % users.length]?.id,
        text: [
          ...createList(1 + (i % 13), (n) => SENTENCES[(i + n) % SENTENCES.length]),
          createText(8, i),
        ].join(' '),
      }));
      const conversations = createList(GROUP_COUNT, (group) => ({
        key: `history-${group}`,
        members: users.filter((_, i) => i % GROUP_COUNT === group).map(({ id }) => ({ user: id })),
      }));
      return libraries.runEach(async ({ call }) => {
        const { results } = await call<{ results: { user: User }[] }>('batchGetUsers', {
          users: users.map(({ id }) => id),
        });
        const senders = new Map(results.map(({ user }) => [user.userId, user.id]));
        await call('batchUpsertConversations', { conversations });
        for (let at = 0; at < MESSAGE_COUNT; at += BATCH_ITEMS_MAX)
          await call('batchSendMessages', { messages: messages.slice(at, at + BATCH_ITEMS_MAX) });
        for (const { key: conversation } of conversations) {
          const { items } = await call<{ items: Message[] }>('iterateMessages', {
            conversation,
            after: 0,
            limit: PAGE_MAX,
          });
          const stored = items
            .filter(({ content }) => content?.message)
            .map(({ senderUserId, content }) => ({
              conversation,
              sender: senders.get(senderUserId),
              text: content?.message?.text?.body,
            }));
          assert.deepEqual(
            stored,
            messages.filter((message) => message.conversation === conversation),
          );
        }
      });
    });
  });
}
