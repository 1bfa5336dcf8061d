import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { broadenQuery, foldText, matchesName, splitName, splitQuery } from './name-search.ts';

describe('searching for names', () => {
  it('finds users however their names are typed', () => {
    const cases: readonly (readonly [string, ...string[]])[] = [
      ['Kadir Yıldız', 'yildiz', 'YILDIZ', 'Yıldız'],
      ['Łukasz Wałęsa', 'lukasz', 'walesa', 'łukasz'],
      ['Jörg Strauß', 'strauss', 'STRAUSS', 'jorg', 'Strauß', 'joerg', 'Joerg Strauss'],
      ['Søren Bjørn', 'soren', 'bjorn', 'Søren', 'soeren bjoern'],
      ['Håkan Müller', 'Mueller', 'muller', 'haakan'],
      ['Đorđe Šarić', 'dorde saric', 'đorđe'],
      ['Ægir Þór', 'aegir', 'thor', 'þór'],
      [
        'Sean O’Malley',
        "o'malley",
        'O’Malley',
        'oʼmalley',
        'omalley',
        'malley',
        'o malley',
        'sean om',
      ],
      ["Sean O'Malley", 'O’Malley', 'O`Malley', 'O´Malley', 'malley'],
      [
        'Jean-Luc Ruiz',
        'jean luc',
        'jean-luc',
        'jeanluc',
        'luc',
        'Ruiz, Jean',
        'ruiz jean',
        'jean  ruiz',
      ],
      ['María del Carmen Ruiz Gil', 'carmen', 'ruiz maria', 'gil carmen', 'Gil, María'],
      ['Crêpe Club', 'crepe', 'cre\u0302pe', 'club'],
      ['Γιώργος', 'γιωργος', 'ΓΙΏΡΓΟΣ', 'Γιώργο'],
      ['Фёдор Достоевский', 'федор', 'достоевскии'],
      ['أحمد علی', 'احمد', 'علي'],
      ['ﬁona ＡＮＮ', 'fiona', 'ann'],
      ['王小明', '小明', '王', '明'],
      ['山田 太郎', '山田太郎', '山田太', '太郎 山田'],
      ['山田\u3000サクラ', '山田さくら', 'さく', 'ｻｸﾗ'],
      ['ごとう ゆき', 'ゴトウユキ', 'ｺﾞﾄｳ'],
      ['김 철수', '김철수'],
      ['김철수', '철수', '철수'.normalize('NFD')],
      ['Ana 🦊', '🦊', 'ana'],
      ['AC/DC', 'acdc', 'ac/dc', 'dc'],
      ['İpek', 'ipek', 'İPEK'],
    ];
    for (const [name, ...queries] of cases)
      for (const query of queries)
        for (const written of [name, name.normalize('NFD')])
          assert.ok(matchesName(query, written), `${query} does not find ${written}`);
  });

  it('does not find other users', () => {
    for (const [query, name] of [
      ['मीरा', 'मोरे'],
      ['मोरे', 'मीरा'],
      ['かとう', 'がとう'],
      ['alley', 'O’Malley'],
      ['ruiz ana', 'Jean Ruiz'],
      ['jean', ''],
      ['山太', '山田 太郎'],
      ['カトウ', 'がとう'],
      ['anar', 'Ana Ray'],
      ['小王', '王小明'],
    ] as const)
      assert.ok(!matchesName(query, name), `${query} finds ${name}`);
    assert.ok(matchesName('मीरा', 'मीरा शर्मा'));
  });

  it('matches query words across several names, and finds no terms in a query without words', () => {
    assert.ok(matchesName('ana crew', 'ana_r', 'Night Crew'));
    for (const query of ['', '  ', '%', '_', '-', '\u200b'])
      assert.deepEqual(splitQuery(query), []);
    assert.deepEqual(splitQuery('Ruiz, Jean jean'), ['ruiz', 'jean']);
  });

  it('broadens only queries that have other spellings, and leaves the indexed parts unchanged', () => {
    assert.deepEqual(broadenQuery('Jörg O’Malley'), []);
    assert.deepEqual(broadenQuery('山'), []);
    assert.deepEqual(broadenQuery('山田ゆき'), ['山 田 ゆ き', '山 田 ユ キ']);
    assert.deepEqual(splitName('山田 ユキ'), ['田', '山田', 'キ', 'ユキ']);
  });

  it('splits a name into the parts that a query word can prefix-match', () => {
    assert.deepEqual(
      new Set(splitName('Jean-Luc O’Neill')),
      new Set(['luc', 'jeanluc', 'neill', 'oneill']),
    );
    assert.deepEqual(splitName(' ... '), []);
    assert.equal(foldText('Ｃrème  Brûlée’s'), "creme  brulee's");
  });
});
