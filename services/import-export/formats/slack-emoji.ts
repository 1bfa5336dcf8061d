/** Reads a list of custom emoji in the format of Slack's `emoji.list`. Slack's own exports do not contain one. */
import { findFile, type Archive } from './archive.ts';
import type { HistorySink, SourceEmoji } from '../contract.ts';
import { getString, type Json } from './json-fields.ts';

const ALIAS = 'alias:';
const EXTENSIONS = ['png', 'gif', 'jpg', 'jpeg', 'webp'];

/** `list` maps each name to a URL or to `alias:NAME`. An image in the archive's `emojis` folder takes precedence. */
export function parseEmojiList(
  list: Json,
  archive: Archive,
  sink: Pick<HistorySink, 'reportSkipped'>,
): readonly SourceEmoji[] {
  return Object.keys(list).flatMap((name): SourceEmoji[] => {
    const value = getString(list, name);
    const original = value.startsWith(ALIAS) ? value.slice(ALIAS.length) : name;
    const [path] = EXTENSIONS.flatMap(
      (extension) => findFile(archive, `emojis/${original}.${extension}`) ?? [],
    );
    if (path !== undefined) return [{ name, path }];
    const url = getString(list, original);
    if (/^https?:\/\//.test(url)) return [{ name, url }];
    sink.reportSkipped('custom emoji without an image, such as aliases of standard emoji', name, {
      isExpected: true,
    });
    return [];
  });
}
