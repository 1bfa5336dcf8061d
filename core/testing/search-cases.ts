/** Test cases for the matcher and the index. Each has a query, the texts it must match and the texts it must not match. */
import type { SearchableMessage } from '../search-normalization.ts';

type SearchCase = readonly [query: string, matches: readonly string[], others?: readonly string[]];

export function textMessage(body: string): SearchableMessage {
  return {
    senderUserId: 'usr_a',
    content: { message: { text: { body }, attachments: [], fallback: '' } },
  };
}

export const SEARCH_CASES: Readonly<Record<string, readonly SearchCase[]>> = {
  'ignores case, accents and word order, and matches prefixes': [
    ['STRASSEN', ['Straßenfest']],
    ['zoe lodz', ['Łódź, sagt Zoë'], ['Zoë']],
    ['l', ['size L'], ['large']],
    ['schluessel', ['SCHLÜSSEL', 'Schlu\u0308ssel'], ['Schluss']],
    ['schlüssel', ['Schlussel', 'Schluessel']],
    ['aalesund', ['Ålesund']],
    ['meet*', ['meeting']],
    ['istanbul', ['İSTANBUL']],
  ],
  'finds parts of compounds': [
    ['maschine', ['Spülmaschine', 'Spülmaschinentabs']],
    ['dampf', ['Donaudampfschiff']],
    ['wechsel', ['Ölwechsel']],
    ['tür', ['Haustür', 'Haustuer'], ['natürlich']],
    ['huis', ['ziekenhuis']],
    ['name', ['getUserName()']],
    ['rain', ['rainy'], ['training', 'brain']],
    ['art', ['artist'], ['start', 'party']],
    ['4711', ['INV4711'], ['1234711']],
  ],
  'finds words with attached articles and particles, in both directions': [
    ['كتاب', ['الكتاب', 'وبالكتاب', 'للكتاب', 'كِتَابُهُ']],
    ['بيت', ['البيت', 'والبيتين']],
    ['الكتاب', ['كتاب جديد', 'بالكتاب']],
    ['ספר', ['הספר', 'וכשהספר', 'בספרים']],
    ['הספר', ['ספר טוב']],
    ['שולחן', ['השולחנות']],
    ['책', ['책을', '책을'.normalize('NFD')]],
    ['회의', ['주간회의에서']],
    ['책을', ['좋은 책', '책이 많다'], ['정책', '책상']],
    ['학교에서', ['학교는']],
    ['API를', ['API 문서']],
    ['homme', ['l’homme']],
  ],
  'finds words in scripts without spaces': [
    ['会議', ['明日の会議は十時です']],
    ['議会', [], ['明日の会議']],
    ['天', ['今天下雨']],
    ['ประชุม', ['พรุ่งนี้มีประชุมตอนเช้า']],
    ['Python入門', ['Python 入門書']],
    ['3月5日', ['は3月5日です'], ['5月3日', '13月5日']],
  ],
  'ignores invisible characters, width variants and optional hyphens': [
    ['Donaudampfschiff', ['Donau\u00addampf\u00adschiff', 'Donau\u200bdampf\u2060schiff']],
    ['Donau\u00addampf', ['Donaudampfschiff']],
    ['میخواهم', ['می\u200cخواهم']],
    ['می\u200cخواهم', ['میخواهم', 'می خواهم']],
    ['ｻｰﾊﾞｰ', ['サーバー']],
    ['サーバー', ['ｻｰﾊﾞｰ', 'さーばー']],
    ['ＡＢＣ１２', ['abc12']],
    ['office', ['oﬃce', '𝐎𝐟𝐟𝐢𝐜𝐞']],
    ['wi-fi', ['wifi', 'Wi‑Fi', 'wi fi'], ['fix the wiki']],
    ['wifi', ['Wi-Fi']],
    ['wi-', ['wi-fi']],
    ['dont', ['don’t']],
    ["don't", ['don’t', 'dont']],
  ],
  'finds simple plurals and singulars': [
    ['invoices', ['one invoice']],
    ['invoice', ['two invoices']],
    ['cars', ['a car'], ['a card']],
    ['boxes', ['a box']],
    ['cities', ['the city']],
    ['city', ['the cities']],
    ['knives', ['a knife']],
    ['shelf', ['shelves']],
    ['APIs menus photos', ['API menu photo']],
    ['notes', ['a note'], ['not now']],
    ['news', [], ['new']],
    ['Rechnungen Termine', ['Rechnung und Termin']],
    ['Maschinen', ['Spülmaschine']],
    ['Häuser', ['das Haus']],
    ['ciudades', ['la ciudad']],
    ['journaux bureaux', ['le journal du bureau']],
  ],
  'finds exact phrases': [
    [
      '"red car"',
      ['a RED  car.', 'red\ncar', 'red, car'],
      ['car red', 'red old car', 'red cars', 'bored car', 'redcar'],
    ],
    ['“red car” fast', ['fast red car'], ['red car', 'fast car red']],
    ['„rotes Auto“', ['ein rotes Auto'], ['Auto rotes']],
    ['« voiture rouge »', ['la voiture rouge'], ['rouge voiture']],
    ['"port"', ['port 80'], ['support', 'portal']],
    ['"to be or not to be"', ['To be, or not to be'], ['not to be or to be']],
    ['"red ca', ['car red']],
  ],
  'requires the signs of a term': [
    ['C++', ['I like C++.', '(c++17)'], ['plan C', 'C#', 'abc++']],
    ['C#', ['C# code'], ['C++', 'C']],
    ['.NET', ['ASP.NET'], ['the net']],
    ['10.0.0.1', ['at 10.0.0.1.', '10.0.0.1:8080'], ['10.0.0.15', '110.0.0.1', '10.1.0.0']],
    ['192.168.', ['192.168.1.5']],
    ['1.2.3', ['v1.2.3'], ['3.2.1', '1.2.30']],
    ['3-1', ['won 3–1'], ['1-3', '31']],
    ['$50', ['only $50'], ['50 people', '$500']],
    ['50%', ['50% off'], ['50 people']],
    ['--force', ['push --force'], ['force']],
    ['#general', ['see #general'], ['in general']],
    ['ann@example.com', ['<ann@example.com>'], ['ann at example.com']],
    ['user_id', ['the user_id'], ['id of the user']],
    ['C:\\Users\\mira', ['C:\\Users\\mira\\.ssh']],
    ['(really?)', ['really']],
  ],
  // https://github.com/mattermost/mattermost/issues/3882
  'finds a ticket number, also in a URL': [
    [
      'OPS-2417',
      ['see OPS-2417', 'https://jira.example/browse/OPS-2417'],
      ['OPS-24170', 'OPS-1 and DEV-2417'],
    ],
  ],
  // https://github.com/zulip/zulip/issues/9165
  'finds parts of a URL': [
    ['harbor', ['https://www.harbor.example/tide-tables?day=1']],
    ['harbor.example/tide', ['https://www.harbor.example/tide-tables?day=1']],
  ],
  // https://github.com/signalapp/Signal-Android/issues/13843
  'finds a currency sign or other symbol alone': [
    ['€', ['it costs 20€'], ['it costs 20']],
    ['@', ['mail ann@example.com']],
    ['<<<', ['<<<<<<< HEAD'], ['a < b']],
  ],
  // https://github.com/signalapp/Signal-Android/issues/12634
  'finds every kind of emoji': [
    ['➡️', ['next ➡ step', '✅➡️']],
    ['👍', ['👍🏽']],
    ['🇳🇴', ['off to 🇳🇴'], ['off to 🇸🇪']],
    ['👩‍💻', ['a 👩🏾‍💻'], ['👩 with a 💻']],
  ],
  // https://github.com/moezbhatti/qksms/issues/1774
  'finds numbers in any script': [
    ['۴۷۱۱', ['room 4711', 'غرفة ٤٧١١']],
    ['2026', ['۲۰۲۶', '२०२६']],
  ],
};
