// @covers services/team/emoji
/** Tests the image formats, limits and account rules of custom emoji against PostgreSQL. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, beforeEach, describe, it } from 'mocha';
import sharp from 'sharp';
import { PIXEL_GIF } from '../../../conformance/cases/emoji.ts';
import type { Caller } from '../../../api/methods/caller.ts';
import type { MethodOf } from '../../../api/methods/method-names.ts';
import { Database } from '../../../platform/database/database.ts';
import { FieldCipher } from '../../../platform/database/field-cipher.ts';
import { EmojiService } from '../../../services/team/emoji/emoji-service.ts';
import { useFreshIdentity } from '../accounts/identity-setup.ts';
import { assertRejected } from '../accounts/rejection.ts';

const PIXEL = Buffer.from(PIXEL_GIF, 'base64');

describe('custom emoji', () => {
  let database: Database;
  let service: EmojiService;
  let userId = '';
  after(() => database.stop());
  const fixture = useFreshIdentity();
  before(() => {
    database = new Database({ target: fixture.target, poolMax: 2 });
    const cipher = new FieldCipher();
    cipher.setSecret(randomBytes(32));
    service = new EmojiService({ database, cipher });
  });
  beforeEach(async () => {
    ({ userId } = (await fixture.signUp('ann')).tokens);
  });
  const call = async (method: MethodOf<'Emoji'>, request: object): Promise<unknown> =>
    service.handlers[method](request as never, { userId } as Caller);
  const create = (name: string, image: Uint8Array = PIXEL) => call('Emoji.Create', { name, image });
  const sql = (text: string) => database.session((session) => session.run(text));

  it('are resized and keep their animation', async () => {
    const frames = Buffer.concat([0, 255].map((shade) => Buffer.alloc(256 * 256 * 3, shade)));
    const raw = { width: 256, height: 512, pageHeight: 256, channels: 3 } as const;
    for (const [format, expected] of [
      ['jpeg', [64, 128, 1]],
      ['gif', [128, 128, 2]],
      ['webp', [128, 128, 2]],
    ] as const) {
      await create(format, await sharp(frames, { raw }).toFormat(format).toBuffer());
      const { images } = (await call('Emoji.GetImages', { names: [format] })) as {
        images: [{ image: Uint8Array }];
      };
      const { width, height, pages = 1 } = await sharp(images[0].image).metadata();
      assert.deepEqual([width, height, pages], expected, format);
    }
  });

  it('need a valid name and an intact, small image', async () => {
    for (const name of ['', 'a b', 'a\0b', 'x'.repeat(31)])
      await assertRejected(create(name), 'BAD_FIELD');
    await assertRejected(create('logo', PIXEL.subarray(0, 12)), 'MEDIA_TYPE');
    await assertRejected(create('logo', new Uint8Array(128 * 1024 + 1)), 'PAYLOAD_TOO_LARGE');
  });

  it('are limited per user and per server, but a retry still succeeds', async () => {
    const fill = (count: number) =>
      sql(
        `insert into custom_emoji select uuid_send(gen_random_uuid()), user_id, '', '' from users, generate_series(1, ${count})`,
      );
    await fill(199);
    assert.deepEqual(await create('logo'), await create('logo'));
    await assertRejected(create('extra'), 'QUOTA_EXCEEDED');
    await sql(`update users set role = 'admin'`);
    await fill(799);
    await create('extra');
    await assertRejected(create('last'), 'QUOTA_EXCEEDED');
    ({ userId } = (await fixture.signUp('bob')).tokens);
    await assertRejected(create('logo'), 'VERSION_CONFLICT');
  });

  it('are read-only and anonymous for guests, bots and application users', async () => {
    const created = (await create('logo')) as object;
    for (const change of [
      `kind = 'guest'`,
      `kind = 'bot'`,
      `kind = 'person', external_key = 'a'`,
    ]) {
      await sql(`update users set ${change}`);
      await assertRejected(create('other'), 'SCOPE_REQUIRED');
      await assertRejected(call('Emoji.Delete', { name: 'logo' }), 'SCOPE_REQUIRED');
      assert.deepEqual(await call('Emoji.List', {}), {
        emoji: [{ ...created, creatorUserId: '' }],
      });
    }
  });
});
