import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import type { PublicResponse, PublicRequest } from '../../platform/outbound/public-fetch.ts';
import { LinkPreviews } from './link-previews.ts';
import type { MediaRow } from './media-tables.ts';
import { type PreviewImage, fetchPage } from './fetch-page.ts';

const ANA = 'usr_ana';
const BO = 'usr_bo';
const PAGE = 'https://harbour.example/tides';
const DAY_MS = 86_400_000;

describe('link previews (R060)', () => {
  /** Responses by URL. All other hosts are unavailable. */
  const pages = new Map<string, Partial<PublicResponse>>();
  const requests: PublicRequest[] = [];
  const rows: Omit<MediaRow, 'renditions'>[] = [];
  let nowMs = 0;
  let hasSpace = true;
  let isDatabaseDown = false;
  let removed = 0;
  let types = ['*'];
  let cards: LinkPreviews;

  const html = (text: string): Partial<PublicResponse> => ({
    headers: { 'content-type': 'text/html' },
    body: Buffer.from(text),
  });
  const picture = { headers: { 'content-type': 'image/png' }, body: Buffer.from('pixels') };
  const fetch = (request: PublicRequest): Promise<PublicResponse> => {
    requests.push(request);
    const page = pages.get(request.url);
    return page === undefined
      ? Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'away'))
      : Promise.resolve({
          ...{ url: request.url, status: 200, headers: {}, body: Buffer.alloc(0), isCut: false },
          ...page,
        });
  };
  const resizeImage = (bytes: Uint8Array): Promise<PreviewImage | undefined> =>
    Promise.resolve(
      Buffer.from(bytes).toString() === 'pixels'
        ? { bytes: Buffer.from('webp'), preview: Buffer.from('tiny'), width: 600, height: 315 }
        : undefined,
    );

  beforeEach(() => {
    pages.clear();
    requests.length = 0;
    rows.length = 0;
    [nowMs, hasSpace, types] = [1, true, ['*']];
    [isDatabaseDown, removed] = [false, 0];
    pages.set(PAGE, html('<title>Tides</title><meta property="og:image" content="/tide.png">'));
    pages.set('https://harbour.example/tide.png', picture);
    const done = (): Promise<void> => Promise.resolve();
    cards = new LinkPreviews({
      fetchPage: (url) => fetchPage(url, { fetch, resizeImage }),
      tables: {
        insert: (row) => {
          if (isDatabaseDown) return Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'away'));
          if (hasSpace) rows.push(row);
          return Promise.resolve(hasSpace);
        },
      },
      files: {
        ...{ begin: () => Promise.resolve(''), put: done, finish: done },
        remove: () => {
          removed++;
          return done();
        },
      },
      settings: {
        get mediaTypes() {
          return types;
        },
        mediaUserBytesMax: 1e6,
      },
      clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
      random: { bytes: (count) => new Uint8Array(count).fill(nowMs), unit: () => 0 },
    });
  });

  it('contain the page’s text and an image stored as a file of the sender', async () => {
    const card = await cards.create(ANA, `${PAGE}#noon`);
    assert.deepEqual([card?.url, card?.title, card?.description], [`${PAGE}#noon`, 'Tides', '']);
    const [row] = rows;
    assert.equal(card?.picture?.mediaId, row?.mediaId);
    assert.deepEqual([row?.uploaderId, row?.state, row?.mimeType], [ANA, 'ready', 'image/webp']);
    assert.deepEqual([card?.picture?.width, card?.picture?.height], [600, 315]);
  });

  it('leave no orphaned image file behind', async () => {
    isDatabaseDown = true;
    await assert.rejects(cards.create(ANA, PAGE), { reason: 'BACKEND_UNAVAILABLE' });
    assert.equal(removed, 1);
  });

  it('fetch a site within limits, once a day for all users', async () => {
    await Promise.all([cards.create(ANA, PAGE), cards.create(BO, PAGE)]);
    await cards.create(BO, PAGE);
    assert.deepEqual(
      requests.map(({ url }) => url),
      [PAGE, 'https://harbour.example/tide.png'],
    );
    const { bytesMax, deadlineMs, redirectsMax } = requests[0] ?? assert.fail();
    assert.deepEqual([bytesMax, deadlineMs, redirectsMax], [1024 * 1024, 3000, 3]);
    assert.deepEqual([...new Set(rows.map(({ uploaderId }) => uploaderId))], [ANA, BO]);
    nowMs += DAY_MS;
    await cards.create(ANA, PAGE);
    assert.equal(requests.length, 4);
  });

  it('are omitted in the same way for unreachable, rejecting and empty pages', async () => {
    pages.set('https://a.example/', { ...html('<title>Not found</title>'), status: 404 });
    pages.set('https://b.example/', html('<p>words</p>'));
    pages.set('https://c.example/', { headers: { 'content-type': 'application/pdf' } });
    for (const host of ['a', 'b', 'c', 'd'])
      assert.equal(await cards.create(ANA, `https://${host}.example/`), undefined);
  });

  it('retry an unreachable page soon', async () => {
    assert.equal(await cards.create(ANA, 'https://late.example/'), undefined);
    pages.set('https://late.example/', html('<title>Here</title>'));
    assert.equal(await cards.create(ANA, 'https://late.example/'), undefined);
    nowMs += 300_000;
    assert.equal((await cards.create(ANA, 'https://late.example/'))?.title, 'Here');
  });

  it('show a linked image under its file name', async () => {
    pages.set('https://harbour.example/p/a%20boat.png', picture);
    const card = await cards.create(ANA, 'https://harbour.example/p/a%20boat.png');
    assert.deepEqual([card?.title, card?.picture?.width], ['a boat.png', 600]);
  });

  it('contain only text if the image is invalid, is too large or cannot be stored', async () => {
    const isBare = async (): Promise<void> => {
      nowMs += DAY_MS;
      const card = await cards.create(ANA, PAGE);
      assert.deepEqual([card?.title, card?.picture], ['Tides', undefined]);
    };
    hasSpace = false;
    await isBare();
    hasSpace = true;
    types = ['application/pdf'];
    await isBare();
    types = ['*'];
    pages.set('https://harbour.example/tide.png', { ...picture, isCut: true });
    await isBare();
    pages.set('https://harbour.example/tide.png', { ...picture, body: Buffer.from('a script') });
    await isBare();
  });

  it('limit how many fetches one user can trigger', async () => {
    for (let i = 0; i < 20; i++) await cards.create(ANA, PAGE);
    await assert.rejects(cards.create(ANA, PAGE), { reason: 'RATE_LIMITED' });
    assert.ok((await cards.create(BO, PAGE)) !== undefined);
    nowMs += 60_000;
    assert.ok((await cards.create(ANA, PAGE)) !== undefined);
  });

  it('stay available while one user fetches many pages', async () => {
    const flood = Promise.allSettled(
      Array.from({ length: 8 }, (_, i) => cards.create(ANA, `https://a.example/${i}`)),
    );
    assert.ok((await cards.create(BO, PAGE)) !== undefined);
    await flood;
  });

  it('limit the number of concurrent page fetches', async () => {
    const waiting = Array.from({ length: 8 }, (_, i) =>
      cards.create(`usr_${i}`, `https://a.example/${i}`),
    );
    await assert.rejects(cards.create(BO, 'https://a.example/9'), { reason: 'OVERLOADED' });
    await Promise.all(waiting);
    assert.equal(await cards.create(BO, 'https://a.example/9'), undefined);
  });
});
