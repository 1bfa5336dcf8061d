import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { seededRandom } from '../../../../core/testing/seeded-random.ts';
import { TEST_SEED } from '../../../../core/testing/test-seed.ts';
import { parseAddressList } from './address-list.ts';

const FORMS = [
  '%',
  '<%>',
  'Ana <%>',
  'Lind, Bob <%>',
  '"Oke; \\"C\\" <c@other.example>" <%>',
  '% (Sales, EU)',
  'mailto:%',
  '"%",',
  '% <%>',
  '\n- %',
  '\n12. %',
  '\nCc: %',
  '\u202a%\u202c',
  '\nAna Ruiz\t%\tSales\n',
  'Ana Ruiz (%)',
  '山田（%）',
  'Ana [mailto:%]',
  '«%»',
  '「%」。',
  '%.',
  '\n١٢. %',
  '\nКому: %',
  '\n宛先：%',
  '\nAna Ruiz – %\n',
];
const SEPARATORS = [',', ', ', '; ', ' ', '\r\n', ',\n\n', '\u00a0', '，', '、', '، ', '؛ ', '；'];
const HEADINGS = ['Correo electrónico', 'Kontakt', 'Адрес', '連絡先', 'पता', 'العنوان', 'Wer?'];
const CELLS = [
  'Ana Ruiz',
  '山田 太郎',
  'ليلى حداد',
  '"Lind, Bob; ""B"" | Sales"',
  '12',
  'Sales (EU)',
];

describe('a pasted address list', () => {
  it('yields exactly its addresses, in any mix of formats', () => {
    const random = seededRandom(TEST_SEED);
    const pick = (items: readonly string[]): string =>
      items[Math.floor(random.unit() * items.length)] ?? '';
    for (let round = 0; round < 500; round++) {
      const addresses = Array.from(
        { length: round % 7 },
        (_, i) => `${pick(['a.b', "o'neil", 'x+y', 'Jörg'])}${i}@example.org`,
      );
      const text = addresses
        .map((address) => pick(FORMS).replaceAll('%', address) + pick(SEPARATORS))
        .join('');
      assert.deepEqual(parseAddressList(text), addresses, text);
    }
  });

  it('yields only the Email column of a table with a header', () => {
    const random = seededRandom(TEST_SEED);
    const others = ['', 'Ana Ruiz', '"Lind, ""B"";\nSales"', 'boss@example.org'];
    const pick = (): string => others[Math.floor(random.unit() * others.length)] ?? '';
    const addresses = Array.from({ length: 30 }, (_, i) => `u${i}@example.org`);
    for (const separator of ['\t', ';', ',']) {
      const rows = [
        ['Team'],
        ['Name', 'E-Mail-Adresse', 'Manager'],
        ['', '', ''],
        ...addresses.map((one) => [pick(), one, pick()]),
      ];
      assert.deepEqual(
        parseAddressList(rows.map((row) => row.join(separator)).join('\r\n')),
        addresses,
      );
    }
    assert.throws(
      () => parseAddressList('Name,Email,Manager\nBob,bob.example.org,boss@example.org'),
      /"Bob bob.example.org boss@example.org" has no address/,
    );
  });

  it('finds the address column in the exports of directories and address books', () => {
    for (const table of [
      'First Name [Required],Last Name [Required],Email Address [Required],Recovery Email\nAna,Ruiz,%,a@home.example',
      'Name,E-mail 1 - Label,E-mail 1 - Value\nAna,Work,%',
      'Email verified,primaryEmail\nyes,%',
      'Manager email,Email (work)\nboss@example.org,%',
      '"Name","work_mail"\n"Ana","%"',
    ])
      for (const separator of ['\t', ';', ',']) {
        const text = table.replaceAll(',', separator).replace('%', 'ana@example.org');
        assert.deepEqual(parseAddressList(text), ['ana@example.org'], text);
      }
    assert.throws(() => parseAddressList('bob.email.example\nana@example.org'), /bob.email/);
  });

  it('reads the only column with addresses, under any heading or none', async () => {
    const tables = fc.record({
      separator: fc.constantFrom('\t', ';', ',', ' | ', '،', '，', '؛'),
      lineBreak: fc.constantFrom('\n', '\r\n', '\n\n'),
      heading: fc.option(fc.constantFrom(...HEADINGS)),
      hasTitle: fc.boolean(),
      before: fc.array(fc.constantFrom(...CELLS), { maxLength: 2 }),
      after: fc.array(fc.constantFrom(...CELLS), { maxLength: 2 }),
      count: fc.integer({ min: 1, max: 4 }),
    });
    await fc.assert(
      fc.property(tables, ({ separator, lineBreak, heading, hasTitle, before, after, count }) => {
        const addresses = Array.from({ length: count }, (_, i) => `u${i}@example.org`);
        const rows = addresses.map((address) => [...before, address, ...after]);
        if (heading !== null)
          rows.unshift([...before.map(() => 'Имя'), heading, ...after.map(() => '部署')]);
        if (heading !== null && hasTitle && before.length > 0) rows.unshift(['Equipo 2027']);
        const text = rows.map((row) => row.join(separator)).join(lineBreak);
        assert.deepEqual(parseAddressList(text), addresses);
      }),
      { numRuns: 500 },
    );
    for (const text of [
      '| Name | Email |\n| --- | --- |\n| Ana | ana@example.org |',
      'Nombre,Correo,Manager email\nAna,ana@example.org,boss@example.org',
      'Wants email,Contact\nyes,ana@example.org',
      'Usuario,Contacto\nana.ruiz,ana@example.org',
      'ａｎａ＠ｅｘａｍｐｌｅ．ｏｒｇ',
    ])
      assert.deepEqual(parseAddressList(text), ['ana@example.org'], text);
  });

  it('rejects a table without a known heading if it would have to guess or to skip someone', () => {
    for (const [text, error] of [
      ['Contacto;Jefe\nana@example.org;boss@example.org', /several columns .*"Contacto", "Jefe"/],
      ['Ana,ana@example.org,boss@example.org', /"Ana"/],
      ['Name,Work email,Manager\nAna,ana.example.org,boss@example.org', /"Work email" has no/],
      ['Name,Work email,Manager\nAna,,boss@example.org', /"Work email" has no/],
      ['Bob,bob.example.org\nAna,ana@example.org', /"Bob bob.example.org"/],
      ['Адрес\nBob\nana@example.org', /"Bob"/],
      ['Bob,\nAna,ana@example.org', /"Bob"/],
      ['Имя;Адрес\nAna;ana@example.org\nBob;bob.example.org', /"Bob bob.example.org"/],
      ['Имя;Адрес\nBob;\nAna;ana@example.org', /"Bob"/],
      ['Имя;Адрес\nBob;нет\nAna;ana@example.org', /"Bob нет"/],
      ['ana@example.org, bob.example.org\ncyd@example.org', /"bob.example.org"/],
    ] as const)
      assert.throws(() => parseAddressList(text), error, text);
  });

  it('does not mistake a bad first row for a heading', () => {
    for (const text of [
      'bob at example\nana@example.org',
      'bob.other.net.\nana@example.org',
      '@bob\nana@example.org',
      'Bob Lind\nAna Ruiz <ana@example.org>',
      'Bob,bob(at)other\nAna,ana@example.org',
      'Bob <bob.other.net>,Sales\nAna <ana@example.org>,Sales',
      'Bob,-\nAna,ana@example.org',
      'Bob,n/a\nAna,ana@example.org',
      '1,Bob,none\n2,Ana,ana@example.org',
    ])
      assert.throws(() => parseAddressList(text), /bob/i, text);
  });

  it('never invites another column in place of an empty one', () => {
    for (const [text, error] of [
      ['Nom,Contact,Chef\nAna,,boss@example.org', /"Contact" has no.*"Email"/],
      ['Jefe;Contacto\nboss@example.org;', /"Contacto" has no/],
      ['Work email,Manager email\n,boss@example.org', /"Work email" has no/],
      ['Email,Manager\n,boss@example.org\nana@example.org,', /"boss@example.org" has no/],
    ] as const)
      assert.throws(() => parseAddressList(text), error, text);
    assert.equal(parseAddressList('Nom,Contact,Note\nA,a@x.org,\nB,b@x.org,new').length, 2);
    assert.equal(parseAddressList('Name,Email\nA,a@x.org\nb@x.org').length, 2);
  });

  for (const [source, text] of Object.entries({
    Google:
      'Name,E-mail 1 - Label,E-mail 1 - Value,E-mail 2 - Value\nAna,,% ::: a@home.example,\nAna,,%,',
    'French Outlook':
      'Nom,Société,Adresse de messagerie,Nom complet de l\'adresse de messagerie\nAna,,%,"Ana (%)"',
    'Japanese Outlook':
      '"姓","会社名","電子メール アドレス","電子メールの種類","電子メール表示名"\r\n"山田","","%","SMTP","山田 (%)"',
    'a vCard':
      'BEGIN:VCARD\r\nVERSION:3.0\r\nFN:Ana\r\nitem1.EMAIL;type=INTERNET:ana@exam\r\n ple.org\r\nEMAIL:a@home.example\r\nEND:VCARD\r\n',
    'vCards with a preferred address':
      'BEGIN:VCARD\nEMAIL:a@home.example\nEMAIL;TYPE=work,pref:%\nEND:VCARD\nBEGIN:VCARD\nEMAIL:%\nEND:VCARD',
    'a table with handles': 'Nombre,Slack,Contacto\nAna,@ana.ruiz,%',
    'a table with handles and no heading': 'Ana\t@ana\t%\thttps://social.example/@ana',
    'a table with a handle as a heading': '| @handle | Email |\n|-|-|\n| @ana@social.example | % |',
  }))
    it(`yields one address for each contact from ${source}`, () => {
      const pasted = text.replaceAll('%', 'ana@example.org');
      assert.deepEqual(parseAddressList(pasted), ['ana@example.org']);
    });

  it('names the contacts that have no address', () => {
    for (const [text, error] of [
      [
        'First Name,Last Name,E-mail 1 - Value\nBob,Lind,\nAna,Ruiz,ana@example.org\nCyd,,',
        /"Bob Lind" has no address.*\(2 rows have none\)/,
      ],
      ['BEGIN:VCARD\nFN:Bob Lind\nTEL:1\nEND:VCARD', /"Bob Lind" has no address/],
    ] as const)
      assert.throws(() => parseAddressList(text), error, text);
  });

  it('drops duplicates, and names a bad entry instead of guessing', () => {
    assert.deepEqual(parseAddressList('Ana@example.org ana@EXAMPLE.org'), ['Ana@example.org']);
    assert.throws(() => parseAddressList('ana@example.org, bob.example.org'), /"bob.example.org"/);
    assert.throws(() => parseAddressList('ana lind@example.org'), /"ana"/);
    assert.throws(() => parseAddressList('Bob <bob@>'), /"bob@"/);
  });
});
