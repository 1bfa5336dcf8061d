import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { type PageMetadata, extractMetadata } from './page-metadata.ts';

const URL = 'https://harbour.example/news/today?x=1';

function parseMetadata(html: string | Buffer, contentType = 'text/html'): PageMetadata {
  return extractMetadata({ html: Buffer.from(html), url: URL, contentType });
}

describe('page metadata', () => {
  it('prefers link preview tags over tags for browsers', () => {
    const facts = parseMetadata(`<!doctype html><html><head><title>Tides | Harbour</title>
      <meta name="description" content="All tides">
      <meta property="og:title" content="High water &amp; wind">
      <meta name="twitter:title" content="Tides!">
      <meta property="og:description" content=" At   noon&#10;and midnight ">
      <meta property="og:image" content="/pictures/tide.jpg"></head><body>`);
    assert.deepEqual(facts, {
      title: 'High water & wind',
      description: 'At noon and midnight',
      pictures: ['https://harbour.example/pictures/tide.jpg'],
    });
  });

  it('uses the title and the largest renderable site icon for a plain page', () => {
    const facts =
      parseMetadata(`<svg><title>A drawing</title></svg><TITLE>Tides</TITLE><base href="/static/">
      <link rel="icon" href="small.png" sizes="16x16"><link rel="icon" href="sign.svg" type="image/svg+xml">
      <link rel="shortcut icon" href="/favicon.ico" sizes="64x64">
      <link rel="icon" href="large.png" sizes="192x192"><link rel="apple-touch-icon" href="touch.png">`);
    assert.equal(facts.title, 'Tides');
    assert.deepEqual(facts.pictures, [
      'https://harbour.example/static/large.png',
      'https://harbour.example/static/touch.png',
    ]);
  });

  it('decodes text with the encoding that the page or its server declares, or else as UTF-8', () => {
    const russian = Buffer.from([0xcf, 0xf0, 0xe8, 0xeb, 0xe8, 0xe2]);
    const titled = (before: string, title: Buffer): Buffer =>
      Buffer.concat([Buffer.from(`${before}<title>`), title, Buffer.from('</title>')]);
    assert.equal(parseMetadata(titled('<meta charset="windows-1251">', russian)).title, 'Прилив');
    assert.equal(
      parseMetadata(titled('', russian), 'text/html; charset=windows-1251').title,
      'Прилив',
    );
    assert.equal(parseMetadata(titled('', Buffer.from('Flut für alle'))).title, 'Flut für alle');
  });

  it('omits a title that an undeclared encoding would garble', () => {
    assert.equal(parseMetadata(Buffer.from('<title>Flut für alle</title>', 'latin1')).title, '');
  });

  it('the encoding is detected as the HTML standard specifies', () => {
    const russian = '<title>\xcf\xf0\xe8\xeb\xe8\xe2</title>';
    const utf8 = Buffer.from('<title>Прилив</title>').toString('latin1');
    const late = `<script>${' '.repeat(2000)}</script>`;
    const equiv = '<meta http-equiv="Content-Type" content="text/html; charset=cp1251">';
    for (const [bytes, contentType] of [
      [`${late}<meta charset="windows-1251">${russian}`],
      [`${late}${russian}${equiv}`],
      [`${late}<meta charset="utf-16">${utf8}`],
      [`${late}<meta charset="nonsense">${utf8}`],
      [`${late}${equiv}${utf8}`, 'text/html; charset=utf-8'],
      [`\xef\xbb\xbf${late}${equiv}${utf8}`, 'text/html; charset=iso-8859-1'],
      [`${equiv}${russian}`, 'text/html; charset=none'],
      [russian, "text/html; charset='windows-1251'"],
      [`${utf8}<p>cut off \xd0`],
      [`${utf8}<p>\xa9 2026`],
    ] as const)
      assert.equal(
        parseMetadata(Buffer.from(bytes, 'latin1'), contentType).title,
        'Прилив',
        bytes.slice(-90),
      );
    assert.equal(
      parseMetadata(Buffer.from('\ufeff<title>Прилив</title>', 'utf16le')).title,
      'Прилив',
    );
    assert.equal(parseMetadata('<title>x</title>', 'text/html; charset=iso-2022-kr').title, '');
  });

  it('entities are decoded once, as browsers decode them', () => {
    const written = 'A &#150; B &copy 2026 &hellip; &#x1F30A; &amp;lt; R&D';
    const title = 'A – B © 2026 … 🌊 &lt; R&D';
    assert.equal(parseMetadata(`<title>${written} <b></title>`).title, `${title} <b>`);
    assert.equal(parseMetadata(`<meta property=og:title content="${written}">`).title, title);
    const image = '<meta property=og:image content="/i?a=1&copy=2&amp;b=3">';
    assert.deepEqual(parseMetadata(image).pictures, ['https://harbour.example/i?a=1&copy=2&b=3']);
  });

  it('a tag with several names counts for each, and a blank title falls back to the next', () => {
    assert.equal(parseMetadata('<meta property="dc:title og:title" content=Tides>').title, 'Tides');
    assert.equal(
      parseMetadata('<meta property=x name=twitter:title content=Tides>').title,
      'Tides',
    );
    assert.equal(
      parseMetadata('<meta property=og:title content=&#8203;><title>Tides</title>').title,
      'Tides',
    );
  });

  it('reduces a title to one line of limited length, without invisible or bidirectional characters', () => {
    assert.equal(parseMetadata('<title>\u200b\u2066 \n</title>').title, '');
    assert.equal(parseMetadata('<title>pay\u202egnp.exe</title>').title, 'pay gnp.exe');
    const { title } = parseMetadata(`<title>${'🌊'.repeat(400)}</title>`);
    assert.equal(Array.from(title).length, 300);
    assert.ok(title.endsWith('🌊…'));
  });

  it('accepts only web URLs as images', () => {
    const facts =
      parseMetadata(`<title>x</title><meta property="og:image" content="javascript:alert(1)">
      <meta name="twitter:image" content="data:image/png;base64,xx">`);
    assert.deepEqual(facts.pictures, []);
  });

  it('returns the metadata found so far for a truncated page', () => {
    const facts = parseMetadata(
      '<title>Tides</title><meta property="og:description" content="half of',
    );
    assert.deepEqual([facts.title, facts.description], ['Tides', '']);
  });
});
