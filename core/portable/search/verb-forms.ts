/** Derives the forms of a regular English verb from its spelling. Some results are not words, and so match nothing. */

/** One syllable that doubles its last letter, as in `hop` and `hopping`. The stem of `hoping` must have lost an `e`. */
const SHORT_STEM = /^(?:qu|[^aeiou])*[aeiou][^aeiouwxy]$/;
/** Whether a longer stem doubles its last letter depends on stress: `committed`, but `visited`. */
const MAY_DOUBLE = /(?:[^aeiou]|qu)[aeiou][dglmnprt]$/;
/** `panicked` has a `k` that `panic` lacks, but `picked` keeps its own. */
const ADDED_K = /[aeiou].*[^aeiou]ick$/;
const DOUBLED = /..([bdgmnprt])\1$/;
/** British spelling doubles the `l` of a longer stem, as in `labelled` and `dialled`, and American spelling may not. */
const EITHER_L = /^(.*(?:[aeiouy][^aeiou]+[aeo]|(?<!^s?q)[iu][ae]|ci)l)l?$/;
const TAKES_ES = /(?:[sxzo]|[cs]h)$/;
const VOWEL = /[aeiouy]/;
/** Common words whose apparent stem is an unrelated word. */
const NOT_VERBS =
  /^(?:news|evening|earring|herring|inning|outing|wicked|sees|bees|fees|seeing|being)$/;

/** Returns the forms of a lowercase word that do not start with the word itself. */
export function listVerbForms(word: string): readonly string[] {
  if (!/^[a-z]{3,24}$/.test(word) || NOT_VERBS.test(word)) return [];
  return deriveForms(word).filter((form) => !form.startsWith(word));
}

function deriveForms(word: string): readonly string[] {
  const beforeY = /^(.*[^aeiou])(?:ie[sd]|ying)$/.exec(word)?.[1];
  if (beforeY !== undefined) return conjugate(beforeY + (beforeY.length === 1 ? 'ie' : 'y'));
  // `agreed` is a past tense, but `seed` is not.
  if (word.endsWith('eed')) return word.length > 4 ? conjugate(word.slice(0, -1)) : [];
  const stem = /^(.{2,})(?:ed|ing)$/.exec(word)?.[1];
  if (stem !== undefined && VOWEL.test(stem)) {
    if (stem.endsWith('e')) return conjugate(stem);
    return [...listBases(stem).flatMap(listPresentForms), ...listParticiples(stem)];
  }
  return conjugate(/^(.{2,}[^s])s$/.exec(word)?.[1] ?? word);
}

/** Returns the verbs that can have this stem before `ed` or `ing`. */
function listBases(stem: string): readonly string[] {
  if (DOUBLED.test(stem) || ADDED_K.test(stem) || (stem.endsWith('ll') && EITHER_L.test(stem)))
    return [stem, stem.slice(0, -1)];
  if (SHORT_STEM.test(stem) || /^.[wy]$/.test(stem)) return [`${stem}e`];
  return /(?:[aiowxy]|[^aeiou][dkp])$/.test(stem) && !/y.$/.test(stem)
    ? [stem]
    : [stem, `${stem}e`];
}

function conjugate(base: string): readonly string[] {
  const beforeY = /^(.*[^aeiou])(?:y|ie)$/.exec(base)?.[1];
  if (beforeY !== undefined) return [base, `${beforeY}ies`, `${beforeY}ied`, `${beforeY}ying`];
  if (base.endsWith('ee')) return [...listPresentForms(base), `${base}d`, `${base}ing`];
  if (ADDED_K.test(`${base}k`)) return [...listPresentForms(base), ...listParticiples(`${base}k`)];
  const doubled = base + base.slice(-1);
  const stems = SHORT_STEM.test(base)
    ? [doubled]
    : [base.replace(/e$/, ''), ...(MAY_DOUBLE.test(base) ? [doubled] : [])];
  return [
    ...listPresentForms(base),
    ...stems.filter((stem) => VOWEL.test(stem)).flatMap(listParticiples),
  ];
}

function listPresentForms(base: string): readonly string[] {
  // Compare `echoes` and `demos`.
  if (/..o$/.test(base)) return [base, `${base}es`, `${base}s`];
  return [base, base + (TAKES_ES.test(base) ? 'es' : 's')];
}

function listParticiples(stem: string): readonly string[] {
  const single = EITHER_L.exec(stem)?.[1];
  const spellings = single === undefined ? [stem] : [single, `${single}l`];
  // Both `queuing` and `queueing` are correct.
  const withE = stem.endsWith('u') ? [`${stem}eing`] : [];
  return [...spellings.flatMap((each) => [`${each}ed`, `${each}ing`]), ...withE];
}
