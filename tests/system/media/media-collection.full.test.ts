// @gate
// @group identity
/** Tests file garbage collection with a real PostgreSQL and a real directory, but a fake clock and fake messages. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { decodeUuid, encodeUuid, newRawId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { mp4WithLocation } from '../../../core/testing/geotagged.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import { CreateMediaRequestSchema } from '../../../proto/gen/parley/client/v1/media_pb.ts';
import { MessageSchema, type Message } from '../../../proto/gen/parley/v1/types_pb.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../../platform/system/real-time.ts';
import { Database } from '../../../platform/database/database.ts';
import { WALK_START } from '../../../platform/jobs/table-walk.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { DirectoryStore } from '../../../services/media/adapters/directory-store.ts';
import { toStorageKey } from '../../../services/media/file-names.ts';
import { Media } from '../../../services/media/media.ts';
import { UploadPieces } from '../../../services/media/upload-pieces.ts';
import { PlaintextLinks } from '../../../services/media/plaintext-links.ts';
import { GROUP_IMAGE, MediaTables, type MediaClaim } from '../../../services/media/media-tables.ts';
import { ReferenceTracker } from '../../../services/media/reference-tracker.ts';
import { NameEncryption } from '../../../services/media/name-encryption.ts';
import { SignedLinks } from '../../../services/media/signed-links.ts';
import { recoverLinks } from '../../../services/recovery/backup/restore/recover-links.ts';
import type { Revocation } from '../../../services/recovery/revocations/contract.ts';
import { acceptLosses, recordLoss } from '../../../services/recovery/inventory/losses.ts';
import { HoldManager } from '../../../services/accounts/privacy/hold-manager.ts';
import { useFreshIdentity } from '../accounts/identity-setup.ts';
import { sha256 } from '../../harness/users/media-client.ts';
import { encryptFileNames } from '../../../services/upgrades/file-names.ts';
import { TABLES } from '../../../services/service-list.ts';

const HOUR = 3_600_000;
const DAY = 24 * HOUR;
const CONVERSATION = newRawId(1);

describe('unreferenced files (R033)', () => {
  const fixture = useFreshIdentity();
  const directory = mkdtempSync(join(tmpdir(), 'parley-media-'));
  const messages: Plain<Message>[] = [];
  let database: Database;
  let nowMs = 0;
  let media: Media;
  let tables: MediaTables;
  let uses: ReferenceTracker;
  let ana = '';
  let names: NameEncryption;
  let isHeld = false;
  let picture = '';
  let isUpgraded = true;
  let store: DirectoryStore;
  let restart: () => ReferenceTracker;

  before(() => {
    database = new Database({ target: fixture.target, poolMax: 2 });
  });
  after(async () => {
    await database.stop();
    rmSync(directory, { recursive: true });
  });
  beforeEach(async () => {
    await database.query({ name: 'empty', text: 'delete from media' }, []);
    messages.length = 0;
    [isHeld, picture, isUpgraded] = [false, '', true];
    nowMs = Date.now();
    ana = (await fixture.signUp('ana')).user.userId;
    const key = new Uint8Array(32);
    names = new NameEncryption(key);
    tables = new MediaTables(database, names, TABLES);
    store = new DirectoryStore({ directory, secret: key, links: new SignedLinks(key) });
    const parts = {
      tables,
      files: store,
      canEndLinks: () => Promise.resolve(isUpgraded),
      clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
      settings: {
        mediaCdnUrl: '',
        mediaFileBytesMax: 1e6,
        mediaUserBytesMax: 1e9,
        mediaTypes: ['*'],
        mediaRetentionMs: 365 * DAY,
        mediaScanCommand: '',
      },
    };
    const log = {
      listAfter: (_: Uint8Array, after: number) =>
        Promise.resolve({
          messages: messages.filter(({ sequence }) => sequence > after),
          through: messages.length,
          hasMore: false,
          held: isHeld,
        }),
      getHead: () => Promise.resolve(messages.length),
      getGroupImage: () => Promise.resolve(picture),
      isHeld: () => Promise.resolve(isHeld),
    };
    restart = () => new ReferenceTracker({ ...parts, messages: log, log: NOOP_LOGGER });
    uses = restart();
    const processing = { poll: () => undefined, waitFor: () => Promise.resolve() };
    const cards = { create: () => Promise.resolve(undefined) };
    const readers = { scans: undefined, plaintext: new PlaintextLinks({ ...parts, secret: key }) };
    const pieces = new UploadPieces({ ...parts, secret: key });
    media = new Media({
      ...parts,
      ...readers,
      pieces,
      uses,
      processing,
      cards,
      random: REAL_RANDOM,
    });
  });

  async function upload(
    name = '',
    mimeType = '',
    bytes: Buffer = Buffer.from('a file'),
  ): Promise<string> {
    const request = getCodec(CreateMediaRequestSchema).fromJson({
      name,
      mimeType,
      sizeBytes: bytes.length,
    });
    const opened = await media.createMedia(ana, request);
    const id = (opened.media as { mediaId: string }).mediaId;
    const files = new DirectoryStore({
      directory,
      secret: new Uint8Array(32),
      links: new SignedLinks(new Uint8Array(32)),
    });
    const key = toStorageKey(id);
    const part = { number: 1, sizeBytes: bytes.length, sha256: sha256(bytes) };
    await files.storePart(key, part, [bytes]);
    await media.completeMedia(ana, id, new Uint8Array());
    return id;
  }

  /** Registers that a message is going to reference the file, and then sends that message. */
  async function name(
    mediaId: string,
    isSent = true,
    attachment: object = { mediaId },
  ): Promise<void> {
    const clientMessageId = newRawId(nowMs);
    const naming = {
      mediaIds: [mediaId],
      conversation: CONVERSATION,
      clientMessageId,
      sequence: 0,
    };
    assert.deepEqual(await media.nameMedia(ana, { ...naming, keys: [], readable: [] }), []);
    if (!isSent) return;
    messages.push(
      getCodec(MessageSchema).fromJson({
        sequence: messages.length + 1,
        clientMessageId: encodeUuid(clientMessageId),
        timeMs: nowMs,
        content: { message: { attachments: [attachment] } },
      }),
    );
  }

  async function collectAll(): Promise<void> {
    await uses.collect();
    await uses.sweepPage(WALK_START);
  }

  async function isThere(mediaId: string, laterMs: number): Promise<boolean> {
    nowMs += laterMs;
    const text = `update media_uses set check_at = check_at - $1 * interval '1 ms'`;
    await database.query({ name: 'advance', text }, [laterMs]);
    await collectAll();
    return media.showMedia(mediaId, []).then(
      () => true,
      () => false,
    );
  }

  it("are checked by the database's clock, and each check records progress", async () => {
    nowMs -= HOUR;
    await name(await upload(), false);
    let steps = 0;
    const collect = (): Promise<number> => uses.collect(undefined, () => steps++).then(() => steps);
    assert.equal(await collect(), 0);
    await database.query({ name: 'due', text: 'update media_uses set check_at = now()' }, []);
    assert.equal(await collect(), 1);
    nowMs += 2 * HOUR;
    assert.equal(await collect(), 1);
  });

  it('include a thumbnail only once its message is deleted', async () => {
    const mediaId = await upload();
    await name(mediaId, true, { mediaId: await upload(), thumbnail: { mediaId } });
    assert.ok(await isThere(mediaId, 2 * DAY));
    assert.ok(await isThere(mediaId, 8 * DAY));
    messages.length = 0;
    assert.ok(!(await isThere(mediaId, 8 * DAY)));
  });

  it('report a backlog only after a full batch', async () => {
    const file = await upload();
    for (let i = 0; i < 201; i++) await name(file);
    await database.query({ name: 'due', text: 'update media_uses set check_at = now()' }, []);
    assert.deepEqual([await uses.collect(), await uses.collect()], [true, false]);
  });

  it('a repeated send keeps the file attached to the first message', async () => {
    const id = await upload();
    await name(id);
    const clientMessageId = decodeUuid(messages[0]?.clientMessageId ?? '') ?? assert.fail();
    const naming = { mediaIds: [id], conversation: CONVERSATION, clientMessageId, sequence: 0 };
    await media.nameMedia(ana, { ...naming, keys: [], readable: [] });
    assert.deepEqual(
      (await uses.findMessages(id)).map(({ sequence }) => sequence),
      [1],
    );
  });

  describe('until a rollback of the database is accepted', () => {
    const run = (text: string): Promise<readonly unknown[]> =>
      database.query({ name: '', text }, []);
    const hold = (heldId: string): Promise<boolean> =>
      fixture.stores.holds.addHold({ heldId, reason: '', addedBy: '', addTimeMs: nowMs });
    /** For each list that the shard received, its effect and the number of holds. */
    let sent: string[] = [];

    /** Returns a function that accepts the loss. */
    async function rollBack(): Promise<() => Promise<void>> {
      const lossId = await recordLoss(database, { kind: 'database', description: 'a rollback' });
      return () => acceptLosses(database, { lossIds: [lossId], mediaIds: [] });
    }

    const createManager = (epoch = 1, whileSending = async () => {}): HoldManager =>
      new HoldManager({
        prepare: async () => undefined,
        store: fixture.stores.holds,
        chats: { list: async () => [] },
        epoch,
        shards: () => 1,
        writeHolds: async (_, held, merges) => {
          await whileSending();
          return sent.push(`${merges ? 'merge' : 'replace'} ${held.length / 16}`) > 0;
        },
        whenUsed: () => ({ cancel: () => undefined }),
        clock: REAL_CLOCK,
        timers: REAL_TIMERS,
        log: NOOP_LOGGER,
      });

    afterEach(async () => {
      sent = [];
      for (const table of ['losses', 'holds', 'hold_shards', 'erasures'])
        await run(`delete from ${table}`);
    });

    it('unused, expired and deleted files are kept', async () => {
      const [unused, expired, deleted] = [await upload(), await upload(), await upload()];
      await name(expired);
      const accept = await rollBack();
      await media.deleteMedia(ana, deleted);
      assert.equal(await isThere(unused, 400 * DAY), true);
      assert.equal(await isThere(deleted, 0), false);
      assert.equal((await run('select from media')).length, 3);
      await accept();
      await collectAll();
      assert.deepEqual(await run('select from media'), []);
    });

    it('a new hold protects messages at once, and does not release a lost hold', async () => {
      const [manager, ben] = [createManager(), (await fixture.signUp('ben')).user.userId];
      const accept = await rollBack();
      await hold(ana);
      assert.equal(await manager.sync(), true);
      await hold(ben);
      await accept();
      assert.equal(await manager.sync(), true);
      assert.deepEqual(sent, ['merge 1', 'replace 2']);
    });

    it('an acceptance during a merge still releases the lost holds', async () => {
      const accept = await rollBack();
      await hold(ana);
      await createManager(1, accept).sync();
      await createManager().sync();
      assert.deepEqual(sent, ['merge 1', 'replace 1']);
    });

    it('a hold that is added again protects its files at once', async () => {
      const [manager, file] = [createManager(), await upload()];
      await hold(ana);
      await manager.sync();
      await run('delete from hold_shards');
      await run('update media set held = false');
      const accept = await rollBack();
      await manager.sync();
      await accept();
      assert.equal(await isThere(file, 400 * DAY), true);
    });

    it('a restored shard receives the holds, and every shard does after the acceptance', async () => {
      await hold(ana);
      await createManager().sync();
      const accept = await rollBack();
      assert.equal(await createManager(2).sync(), true);
      await accept();
      await createManager(2).sync();
      assert.deepEqual(sent, ['replace 1', 'merge 1', 'replace 1']);
    });

    it('an erasure waits where a hold would stop it', async () => {
      await run(`insert into erasures (user_id, asked_by, asked_at, messages, stage, parts, due_at, ends_at)
        values ('${toUuid('usr', ana)}', '', now(), true, 'account', '[]', now(), now())`);
      const claim = (): Promise<unknown> => fixture.stores.erasures.queue.claim(toUuid('usr', ana));
      const accept = await rollBack();
      assert.equal(await claim(), undefined);
      await accept();
      assert.notEqual(await claim(), undefined);
    });
  });

  it("are removed after their uploader's erasure without a pass over all files", async () => {
    await upload();
    const held = await upload();
    const text = `update media set state = 'gone', held = media_id = '${toUuid('med', held)}'`;
    await fixture.bench.query(fixture.target, text);
    await uses.collect();
    const rows = await fixture.bench.query(fixture.target, 'select media_id from media');
    assert.deepEqual(rows, [{ media_id: toUuid('med', held) }]);
  });

  it('are removed after a day', async () => {
    const file = await upload();
    assert.equal(await isThere(file, 23 * HOUR), true);
    assert.equal(await isThere(file, 2 * HOUR), false);
  });

  it('are kept while a message references them and removed once it is gone', async () => {
    const file = await upload();
    await name(file);
    assert.equal(await isThere(file, 2 * DAY), true);
    assert.deepEqual(await media.placesOfMedia(file), [
      { conversation: CONVERSATION, sequence: 1 },
    ]);
    assert.equal(await isThere(file, 60 * DAY), true);
    messages.length = 0;
    await media.mediaChanged({ conversation: CONVERSATION, sequence: 1 });
    assert.equal(await isThere(file, 60_000), false);
  });

  const deleteFirstMessage = (): void => {
    const [first] = messages;
    assert.ok(first !== undefined);
    messages[0] = { ...first, deleted: true, content: undefined };
  };

  it('are removed within minutes if their message is deleted right after it was sent', async () => {
    const file = await upload();
    await name(file);
    deleteFirstMessage();
    await media.mediaChanged({ conversation: CONVERSATION, sequence: 1 });
    await isThere(file, 60_000);
    assert.equal(await isThere(file, 60_000), false);
  });

  it('are removed within minutes if they are fetched while their message is being deleted', async () => {
    const file = await upload();
    await name(file);
    await media.mediaChanged({ conversation: CONVERSATION, sequence: 1 });
    assert.equal((await media.placesOfMedia(file)).length, 1);
    deleteFirstMessage();
    assert.equal(await isThere(file, 60_000), false);
  });

  it('are not retained by the profile of a user who did not upload them', async () => {
    const file = await upload();
    const { userId } = (await fixture.signUp('eve')).user;
    await fixture.bench.query(
      fixture.target,
      `update users set picture_media_id = '${toStorageKey(file)}' where user_id = '${toUuid('usr', userId)}'`,
    );
    assert.equal(await isThere(file, 2 * DAY), false);
  });

  it('get encrypted names, also if version 0.2.0 stored them as plaintext', async () => {
    const { signal } = new AbortController();
    const stored = async (): Promise<string> =>
      JSON.stringify(await database.query({ name: 'all', text: 'select * from media' }, []));
    const old = await upload('');
    await database.query({ name: 'old', text: `update media set name = 'diagnosis.pdf'` }, []);
    assert.equal((await media.showMedia(old, [])).name, 'diagnosis.pdf');
    const fresh = await upload('salaries ü.xlsx');
    assert.doesNotMatch(await stored(), /salaries/);
    assert.equal(await encryptFileNames(database, names, signal), 'sealed');
    assert.doesNotMatch(await stored(), /diagnosis/);
    assert.equal((await media.showMedia(old, [])).name, 'diagnosis.pdf');
    assert.equal((await media.showMedia(fresh, [])).name, 'salaries ü.xlsx');
  });

  let held: { item: MediaClaim; lease?: { renew(): Promise<unknown> } | undefined };
  async function claim(
    state: 'processing' | 'ready',
    busy: string[] = [],
    served: string[] = [],
  ): Promise<string | undefined> {
    const queue = tables.getQueue(state, { busy, served });
    const key = await queue.findDue([], []);
    if (key === undefined) return undefined;
    held = (await queue.claim(key)) ?? assert.fail('the due file was not claimed');
    return held.item.row.mediaId;
  }

  it('are never claimed by a node of aff3c3ec, which would restore the location of a video', async () => {
    const assertHidden = async (): Promise<void> => {
      const text = `select 1 from media where not encrypted and state in ('processing', 'ready')
        and (worked_at is null or (state = 'processing' and worked_at < $1))`;
      const rows = await database.query({ name: 'old_claim', text }, [new Date(nowMs + DAY)]);
      assert.equal(rows.length, 0);
    };
    const video = await upload('', 'video/mp4', mp4WithLocation());
    await assertHidden();
    assert.equal(await claim('processing'), video);
    await held.lease?.renew();
    assert.equal(await claim('processing'), undefined);
    await assertHidden();
    const stale = held.item;
    await fixture.bench.query(
      fixture.target,
      `update media set claimed_at = now() - interval '1 hour'`,
    );
    assert.equal(await claim('processing'), video);
    await assert.rejects(stale.markProcessed('failed', []), /taken over/);
    await held.item.queueRenditions([]);
    await assertHidden();
    assert.deepEqual([await claim('ready'), await claim('ready')], [video, undefined]);
    await held.item.markProcessed('ready', []);
    await assertHidden();
  });

  it('are claimed in turns, so that one uploader does not delay the others', async () => {
    const uploadVideo = (): Promise<string> => upload('', 'video/mp4', mp4WithLocation());
    const flooder = ana;
    const first = await uploadVideo();
    nowMs += 1000;
    ana = (await fixture.signUp('bob')).user.userId;
    const later = await uploadVideo();
    const claimNext = async (...busy: string[]): Promise<string | undefined> =>
      claim('processing', busy, [flooder]);
    assert.deepEqual(
      [await claimNext(), await claimNext(flooder), await claimNext()],
      [later, undefined, first],
    );
  });

  it('are taken over from a node of aff3c3ec, and count their interruptions', async () => {
    const video = await upload('', 'video/mp4', mp4WithLocation());
    for (const workedAt of ['null', `now() - interval '1 day'`]) {
      await fixture.bench.query(
        fixture.target,
        `update media set worked_at = ${workedAt}, claimed_at = null`,
      );
      assert.deepEqual([await claim('processing'), await claim('processing')], [video, undefined]);
      await held.item.setInterruptions(held.item.interruptions + 1);
    }
    const count = async (): Promise<unknown> =>
      (await database.query({ name: 'count', text: 'select interruptions from media' }, []))[0]?.[
        'interruptions'
      ];
    assert.equal(await count(), 2);
    await held.item.markProcessed('ready', []);
    assert.deepEqual([await count(), await claim('ready')], [0, undefined]);
  });

  it('are found even if the deletion was never reported', async () => {
    const file = await upload();
    await name(file);
    assert.equal(await isThere(file, 2 * DAY), true);
    messages.length = 0;
    assert.equal(await isThere(file, 31 * DAY), false);
  });

  it('are kept for a message that is still in flight', async () => {
    const file = await upload();
    await name(file, false);
    assert.equal(await isThere(file, DAY), true);
    assert.equal(await isThere(file, DAY), false);
  });

  it('are removed once they are no longer a profile photo', async () => {
    const file = await upload();
    const uuid = toStorageKey(file);
    const sql = (value: string): Promise<unknown> =>
      fixture.bench.query(fixture.target, `update users set picture_media_id = ${value}`);
    await sql(`'${uuid}'`);
    assert.equal(await isThere(file, 2 * DAY), true);
    await sql('null');
    assert.equal(await isThere(file, 0), false);
  });

  it('are kept while a scheduled message needs them', async () => {
    const file = await upload();
    const sql = (text: string): Promise<unknown> => fixture.bench.query(fixture.target, text);
    await sql(`insert into scheduled_items (user_id, item_id, kind, conversation_id, lane, due_at, media_ids)
      select user_id, user_id, 'message', user_id, user_id, now(), '{${toUuid('med', file)}}' from users`);
    assert.equal(await isThere(file, 30 * DAY), true);
    await sql('delete from scheduled_items');
    assert.equal(await isThere(file, 0), false);
  });

  it('are marked as deleted before their contents are removed', async () => {
    const file = await upload();
    tables.remove = () => Promise.reject(new Error('the database is unavailable'));
    await media.deleteMedia(ana, file);
    const rows = await database.query({ name: 'states', text: 'select state from media' }, []);
    assert.deepEqual(rows, [{ state: 'gone' }]);
  });

  describe('the links of a deleted file that a hold keeps', () => {
    const sql = (text: string): Promise<unknown> => fixture.bench.query(fixture.target, text);
    const isLinked = (): Promise<boolean> => store.isDownloadable(toStorageKey(file));
    let file = '';

    beforeEach(async () => {
      file = await upload();
      await sql('update media set held = true');
      await uses.retryLinks();
    });

    it('end only once the upgrade is finished', async () => {
      isUpgraded = false;
      await media.deleteMedia(ana, file);
      await uses.retryLinks();
      assert.equal(await isLinked(), true);
      isUpgraded = true;
      await uses.retryLinks();
      assert.equal(await isLinked(), false);
    });

    for (const restarts of [false, true])
      it(`end after an outage of the file store${restarts ? ' and a restart' : ''}`, async () => {
        const down = mock.method(store, 'setLinksEnabled', () => Promise.reject(new Error('down')));
        await media.deleteMedia(ana, file);
        await uses.retryLinks();
        down.mock.restore();
        await (restarts ? restart() : uses).retryLinks();
        assert.equal(await isLinked(), false);
      });

    it('end in a recovery, and work again if it undoes the deletion', async () => {
      const node = { openFiles: () => Promise.resolve({ store, secret: new Uint8Array(32) }) };
      const entry: Revocation = {
        ...{ id: '1', source: 'accounts', kind: 'file.deleted', subject: { mediaId: file } },
        ...{ detail: {}, timeMs: 0, position: 0, isUndone: false },
      };
      for (const held of [true, false])
        for (const state of ['gone', 'ready']) {
          await sql(`update media set state = '${state}', held = ${held}`);
          await recoverLinks(node, database, [entry]);
          assert.equal(await isLinked(), state === 'ready');
        }
    });
  });

  it('are kept after their owner deletes them while a hold may apply, then removed even if a message references them', async () => {
    const file = await upload();
    await name(file);
    const sql = (text: string): Promise<unknown> => fixture.bench.query(fixture.target, text);
    await sql(`insert into holds values ('${toStorageKey(file)}', 'cnv', '', now())`);
    await media.deleteMedia(ana, file);
    assert.equal(await isThere(file, 2 * DAY), false);
    await media.readHeldMedia(file);
    await sql('delete from holds');
    await sql('update media set held = false');
    await collectAll();
    const left = await database.query({ name: 'left', text: 'select 1 from media' }, []);
    assert.equal(left.length, 0);
  });

  it('are removed at the configured age, regardless of references', async () => {
    const file = await upload();
    await name(file);
    assert.equal(await isThere(file, 364 * DAY), true);
    assert.equal(await isThere(file, 2 * DAY), false);
  });

  it('are kept at the configured age until the next marking, if a hold may apply', async () => {
    const file = await upload();
    await name(file);
    const sql = (text: string): Promise<unknown> => fixture.bench.query(fixture.target, text);
    await sql(`insert into holds values ('${encodeUuid(CONVERSATION)}', 'cnv', '', now())`);
    assert.equal(await isThere(file, 366 * DAY), false);
    await media.readHeldMedia(file);
    await sql('update media set held = false');
    await collectAll();
    await assert.rejects(media.readHeldMedia(file), { reason: 'MEDIA_UNKNOWN' });
    await sql('delete from holds');
  });

  it("are kept but not served until the hold ends if they were a held group's photo", async () => {
    const file = await upload();
    const setPicture = async (): Promise<void> => {
      picture = file;
      const naming = { conversation: CONVERSATION, clientMessageId: GROUP_IMAGE, sequence: 0 };
      await media.nameMedia(ana, { ...naming, mediaIds: [file], keys: [], readable: [] });
    };
    isHeld = true;
    for (let round = 0; round < 2; round++) {
      await setPicture();
      await media.getImageUrl(file);
      picture = '';
      assert.equal(await isThere(file, 8 * DAY), true);
      await assert.rejects(media.getImageUrl(file), { reason: 'MEDIA_UNKNOWN' });
    }
    isHeld = false;
    assert.equal(await isThere(file, 2 * DAY), false);
  });

  it('are kept until the hold ends if their message is deleted in a held conversation', async () => {
    const file = await upload();
    await name(file);
    assert.equal(await isThere(file, 2 * DAY), true);
    isHeld = true;
    deleteFirstMessage();
    await media.mediaChanged({ conversation: CONVERSATION, sequence: 1 });
    assert.equal(await isThere(file, 2 * DAY), true);
    isHeld = false;
    assert.equal(await isThere(file, 5 * DAY), false);
  });

  it('are kept in a held conversation if their message is gone before the first check', async () => {
    const file = await upload();
    await name(file);
    [messages.length, isHeld] = [0, true];
    assert.equal(await isThere(file, 2 * DAY), true);
    isHeld = false;
    assert.equal(await isThere(file, DAY), false);
  });
});
