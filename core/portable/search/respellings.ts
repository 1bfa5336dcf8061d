/**
 * Lists the equivalent spellings of Arabic and Hindi text. A search looks up each spelling of its query, so a new rule
 * needs no change to a stored index. The rules apply to text from `foldText`.
 */

/** The replacement follows the pattern's first group, which is kept. */
export type Respelling = readonly [pattern: RegExp, replacement: string];

const RESPELLINGS: readonly Respelling[] = [
  // Arabic compound names are written with or without a space: عبد الله, عبد ربه, أبو بكر, نور الدين.
  [/(عبد|ابو|(?= الله| الدين)) /g, ''],
  [/(عبد(?=[ار])|ابو(?=\S{3})|\S\S(?=الله|الدين))/g, ' '],
  // The hamza of مسؤول and شؤون is also written on a ya.
  [/([سش])و(?=و[لن])/g, 'ي'],
  [/([سش])ي(?=و[لن])/g, 'و'],
  // A Hindi nasal before a consonant is a half letter or a dot: हिन्दी, हिंदी.
  [/[ङञणन]्(?=[क-घच-झट-ढत-धश-स])|म्(?=[प-भ])|ँ/g, 'ं'],
  [/ं(?=[क-घच-झट-ढत-धश-स])/g, 'न्'],
  [/ं(?=[प-भ])/g, 'म्'],
  [/ं(?=[ट-ढ])/g, 'ण्'],
  // A nasal vowel has a dot or a crescent: हूं, हूँ.
  [/([अआउऊएह]|ा|ु|ू)ं/g, 'ँ'],
  // A glide between vowels is optional: गये, गए and नयी, नई.
  [/(\S)ये/g, 'ए'],
  [/(\S)ए/g, 'ये'],
  [/(\S)यी/g, 'ई'],
  [/(\S)ई/g, 'यी'],
  // ल and र before a consonant are half or full letters: बिल्कुल, बिलकुल and गर्मी, गरमी.
  [/(\S[रल])्(?=[क-ह])/g, ''],
  [/(\S[रल])(?=[क-ह])/g, '्'],
  // The length of a vowel usually distinguishes words, but not in दीवाली and दिवाली.
  [/ी(?=वा)/g, 'ि'],
  [/ि(?=वा)/g, 'ी'],
  // The English o is also written as a long a: डॉक्टर, डाक्टर. Short words differ in meaning: बॉल, बाल.
  [/ॉ(?=\S{3})/g, 'ा'],
  [/((?:^| )(?:[क-ह]्)?[क-ह])ा(?=\S{3})/g, 'ॉ'],
  [/ऑ(?=\S{3})/g, 'आ'],
  [/(^| )आ(?=\S{3})/g, 'ऑ'],
  // These half letters are rare outside Sanskrit words.
  [/ं(?=[च-झ])/g, 'ञ्'],
  [/ं(?=[क-घ])/g, 'ङ्'],
];
/** Limitation: with more spellings than this, those that differ most from the text are omitted. */
const SPELLINGS_MAX = 16;
/** Limits the total length of the spellings, because folding can turn one ligature into 18 characters. */
const TOTAL_UNITS_MAX = 800;

interface RespellOptions {
  readonly moreRules?: readonly Respelling[];
  /** Lowers the limit on the number of spellings. */
  readonly max?: number;
}

/** Returns the text, followed by its other spellings in the order of their number of changes. */
export function listRespellings(
  text: string,
  { moreRules = [], max = SPELLINGS_MAX }: RespellOptions = {},
): string[] {
  if (!/[\u0600-\u097f]/.test(text)) return [text];
  const limit = Math.floor(Math.min(max, SPELLINGS_MAX, TOTAL_UNITS_MAX / text.length));
  const found = new Set([text]);
  // The loop also visits the spellings that it adds.
  for (const spelling of found)
    for (const [pattern, replacement] of [...RESPELLINGS, ...moreRules]) {
      // A writer usually follows one convention throughout, so changing every place counts as one change.
      for (let only = -1, places = 0; only < places; only++) {
        if (found.size >= limit) return [...found];
        places = 0;
        found.add(
          spelling.replace(pattern, (written, kept: unknown) =>
            places++ === only || only < 0
              ? (typeof kept === 'string' ? kept : '') + replacement
              : written,
          ),
        );
      }
    }
  return [...found];
}
