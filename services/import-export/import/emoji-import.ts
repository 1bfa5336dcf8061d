/** Sends the custom emoji of Slack and Mattermost, whose images are files in the export or links. */
import { buffer } from 'node:stream/consumers';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import { findFile } from '../formats/archive.ts';
import { EMOJI_BYTES_MAX, type SourceEmoji } from '../contract.ts';
import { sendItems, type ItemOptions, type PendingItem } from './item-import.ts';
import { parseEmojiList } from '../formats/slack-emoji.ts';

interface EmojiOptions extends ItemOptions {
  readonly getImportBotId: () => Promise<string>;
}

/** The server's limit. */
const EMOJI_MAX = 1000;
const AT_ONCE = 4;
const NAME = /^[a-z0-9_-]{2,30}$/;
const TOO_LARGE = 'that are larger than 1 MiB';
const FAILED = 'that were not fetched: ';
const WARNING = { isExpected: true };

/** The exports do not name an emoji's creator, so the emoji belong to the import bot. */
export async function importEmoji(options: EmojiOptions): Promise<void> {
  const { report, reactionEmoji } = options.history;
  const valid: SourceEmoji[] = [];
  for (const emoji of await listEmoji(options))
    if (NAME.test(emoji.name)) valid.push(emoji);
    else {
      const what = 'custom emoji whose names are not 2 to 30 letters, digits, "-" or "_"';
      report.note(what, emoji.name, WARNING);
    }
  const isUsed = ({ name }: SourceEmoji): number => Number(reactionEmoji.has(`:${name}:`));
  valid.sort((a, b) => isUsed(b) - isUsed(a));
  for (const { name } of valid.splice(EMOJI_MAX))
    report.note(`custom emoji over the limit of ${EMOJI_MAX}`, name, WARNING);
  for (const some of splitIntoChunks(valid, AT_ONCE)) {
    const images = await Promise.all(some.map((emoji) => loadImage(options, emoji)));
    const pending: PendingItem[] = [];
    for (const [i, { name, url }] of some.entries()) {
      const image = images[i] ?? '';
      if (typeof image === 'string')
        report.note(`custom emoji ${image}`, name, { isExpected: !image.startsWith(FAILED) });
      else {
        if (url !== undefined) report.linked.emoji.fetched++;
        const shape = { userId: await options.getImportBotId(), emoji: { name, image } };
        pending.push({ what: 'custom emoji', where: name, shape, isOptional: true });
      }
    }
    await sendItems(options, pending);
  }
}

async function listEmoji({ history, archive, fetchLinks }: EmojiOptions): Promise<SourceEmoji[]> {
  const listed = history.isSlack ? await fetchLinks?.listEmoji() : undefined;
  if (listed !== undefined && 'cause' in listed)
    history.report.note(`lists of custom emoji that were not fetched: ${listed.cause}`, 'Slack');
  else if (listed !== undefined)
    for (const emoji of parseEmojiList(listed.emoji, archive, history)) history.emoji(emoji);
  else if (history.isSlack && history.customEmoji.size === 0)
    for (const name of history.reactionEmoji) {
      const what =
        'custom emoji in reactions, which appear as names (fetch them with a Slack token)';
      history.report.note(what, name, WARNING);
    }
  return [...history.customEmoji.values()];
}

/** Returns a problem that completes the phrase "custom emoji …" if there is no image. */
async function loadImage(
  { archive, fetchLinks, port }: EmojiOptions,
  { path: given = '', url }: SourceEmoji,
): Promise<Uint8Array | string> {
  if (url === undefined) {
    const path = findFile(archive, given);
    if (path === undefined) return 'whose images are not in the export';
    if ((archive.files.get(path) ?? 0) > EMOJI_BYTES_MAX) return TOO_LARGE;
    return archive
      .open(path)
      .then(buffer)
      .catch(() => 'that are damaged in the export');
  }
  if (fetchLinks === undefined) return 'that the export only links to';
  if (port.isDryRun === true) return new Uint8Array(0);
  const download = await fetchLinks.download({ url }, EMOJI_BYTES_MAX);
  if ('cause' in download) return download.kind === 'size' ? TOO_LARGE : FAILED + download.cause;
  return buffer(download.open()).finally(() => download.discard());
}
