/**
 * Writes the emoji picker's data for the given languages to public/emoji, from a copy of the emojibase-data package:
 * `node emoji-data.mjs <folder of emojibase-data> en de`. The package is 50 MB, so it is not an installed dependency.
 * For a language that it lacks, such as Arabic, put cldr-annotations-full and cldr-annotations-derived-full next to it.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const [from, ...languages] = process.argv.slice(2);
if (from === undefined || languages.length === 0)
  throw new Error('usage: node emoji-data.mjs <folder of emojibase-data> <language> …');

const read = (path) => JSON.parse(readFileSync(join(from, path), 'utf8'));
for (const language of languages) {
  const all = existsSync(join(from, language)) ? read(`${language}/data.json`) : annotate(language);
  const to = join(import.meta.dirname, 'public/emoji', language);
  mkdirSync(to, { recursive: true });
  writeFileSync(join(to, 'data.json'), `${JSON.stringify(all.filter(isShown).map(slim))}\n`);
}

function annotate(language) {
  const load = (name, kind) => read(`../${name}-full/${kind}/${language}/annotations.json`)[kind];
  const plain = load('cldr-annotations', 'annotations').annotations;
  const derived = load('cldr-annotations-derived', 'annotationsDerived').annotations;
  return read('en/data.json').map((emoji) => {
    const key = emoji.emoji.replaceAll('\ufe0f', '');
    const { tts = [emoji.label], default: tags } = plain[key] ?? derived[key] ?? {};
    return { ...emoji, label: tts[0], tags };
  });
}

function isShown(emoji) {
  return 'group' in emoji;
}

/** Keeps only the emoji fields that the picker uses. */
function slim({ emoji, group, subgroup, label, tags, version, skins }) {
  const tones = skins?.filter((skin) => typeof skin.tone === 'number');
  return {
    ...{ emoji, group, subgroup, label, version },
    ...(tags === undefined ? {} : { tags }),
    ...(tones === undefined ? {} : { skins: tones.map((skin) => pick(skin)) }),
  };
}

function pick({ emoji, tone }) {
  return { emoji, tone };
}
