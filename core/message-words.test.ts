import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { placesOf, stemsIn, wantedIn } from './message-words.ts';
import { seededRandom } from './testing/seeded-random.ts';

/** The parts of the text that a query finds; undefined = nothing. */
function found(query: string, text: string): readonly string[] | undefined {
  return placesOf(wantedIn(query), text)?.map(({ offset, length }) =>
    text.slice(offset, offset + length),
  );
}

describe('words as people look for them', () => {
  it('are found without case and accents, by their beginnings, all of them, in any order', () => {
    const text = 'Das Straßenfest in Łódź war crème de la crème, sagt Zoë.';
    assert.deepEqual(found('STRASSEN', text), ['Straßenfest']);
    assert.deepEqual(found('creme', text), ['crème', 'crème']);
    assert.deepEqual(found('zoe fest', text), undefined, 'no word begins with fest');
    assert.deepEqual(found('zoe stra', text), ['Straßenfest', 'Zoë']);
    assert.deepEqual(found('l', text), undefined, 'one letter is a word');
  });

  it('are found with two letters for one that a keyboard lacks', () => {
    const text = 'Der SCHLÜSSEL liegt in Ålesund.';
    for (const query of ['schluessel', 'schlussel', 'schlüssel', 'schlue'])
      assert.deepEqual(found(query, text), ['SCHLÜSSEL']);
    assert.deepEqual(found('aalesund', text), ['Ålesund']);
    const stems = stemsIn(text);
    for (const query of ['schluessel', 'aalesund'])
      for (const stem of wantedIn(query).stems) assert.ok(stems.has(stem), stem);
    assert.equal(found('schluessel', 'Schluss'), undefined);
  });

  it('are found within runs of letters where a language has no spaces', () => {
    assert.deepEqual(found('会議', '明日の会議は十時です'), ['会議']);
    assert.deepEqual(found('天', '今天下雨'), ['天']);
    assert.deepEqual(found('ｶﾞｲﾄﾞ', '旅行ガイドを読む'), ['ガイド'], 'half-width kana');
    assert.deepEqual(found('ประชุม', 'พรุ่งนี้มีประชุมตอนเช้า')?.length, 1);
    assert.deepEqual(found('議会', '明日の会議'), undefined);
  });

  it('leave places that fit into the text, whatever it is made of', () => {
    const random = seededRandom(7).unit;
    const letters = Array.from('aäßéŁİi̇ 会議ガｶﾞ 🎉👨‍👩‍👧 ؀مرحبا कि नमस्ते ﬁ½ \n.,-');
    for (let turn = 0; turn < 3000; turn++) {
      const length = Math.floor(random() * 30);
      const text = Array.from(
        { length },
        () => letters[Math.floor(random() * letters.length)],
      ).join('');
      const from = Math.floor(random() * text.length);
      const wanted = wantedIn(text.slice(from, from + 6));
      let end = 0;
      for (const place of placesOf(wanted, text) ?? []) {
        assert.ok(place.offset >= end && place.length > 0, JSON.stringify(text));
        end = place.offset + place.length;
      }
      assert.ok(end <= text.length);
      if (placesOf(wanted, text) === undefined) continue;
      const stems = stemsIn(text);
      for (const stem of wanted.stems) assert.ok(stems.has(stem), `${stem} of ${text}`);
    }
  });

  it('have the same stems in a text of ASCII as among other letters', () => {
    const random = seededRandom(5).unit;
    for (let turn = 0; turn < 500; turn++) {
      const text = Array.from({ length: 200 }, () =>
        random() < 0.9 ? 'aB'[Math.floor(random() * 2)] : String.fromCharCode(random() * 128),
      ).join('');
      const stems = stemsIn(text);
      assert.deepEqual(stemsIn(`${text} é`), new Set([...stems, 'e']));
      for (const stem of wantedIn(text).stems) assert.ok(stems.has(stem), stem);
    }
  });

  it('that begin alike are told apart by their longer stems', () => {
    assert.deepEqual(wantedIn('internal').stems, ['inter', 'interna']);
    assert.deepEqual(wantedIn('international').stems, ['inter', 'internati']);
    assert.deepEqual([...stemsIn('interview in')], ['interview', 'intervi', 'inter', 'int', 'in']);
  });

  it('of a query that has none are none', () => {
    assert.deepEqual(wantedIn(' .,!? '), { words: [], stems: [] });
  });
});
