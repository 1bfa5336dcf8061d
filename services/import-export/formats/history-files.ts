/**
 * Distinguishes the JSON Lines files that contain history from those that users attached to messages. Anyone can attach
 * such a file, so treating one as history would let them forge other users' messages.
 */
import { EncodingError } from '../../../core/decode-text.ts';
import { readLines } from '../../../platform/system/file-text.ts';
import { findFile, type Archive } from './archive.ts';
import { isObject, getObjects, getString, parseObject } from './json-fields.ts';

const JSON_LINES = /\.(jsonl|ndjson)$/i;
const NAMES_JSON_LINES = /\.(jsonl?|ndjson)\\?"/i;
/** Database clients print a header before the rows. */
const FIRST_LINES_MAX = 20;
/** Matches attachments and held messages in Parley exports, and attachments in Slack exports. */
const NEVER_HISTORY =
  /(^|\/)(files\/med_\w+\/|held\/cnv_\w+\.ndjson$|__uploads\/|attachments\/[A-Z0-9]+-)/;

/** Returns the history files, starting with the ones closest to the root. */
export async function findHistoryFiles(archive: Archive): Promise<readonly string[]> {
  const paths = [...archive.files.keys()].filter((path) => !NEVER_HISTORY.test(path));
  // If the archive only contains one file, that file is the history, regardless of its name.
  if (archive.files.size === 1 && getDepth(paths[0] ?? '') === 0) return paths;
  const candidates = paths.filter((path) => JSON_LINES.test(path));
  if (!candidates.some((path) => getDepth(path) === 0))
    for (const path of paths.filter((each) => getDepth(each) === 0 && /\.json$/i.test(each)))
      if ((await readFirstLineType(archive, path)) === 'version') candidates.push(path);
  if (candidates.length < 2) return candidates;
  const attached = new Set<string>();
  const found: string[] = [];
  // Process one directory level at a time, so that an attachment in a subfolder cannot declare a history file above it
  // to be an attachment.
  for (const depth of [...new Set(candidates.map(getDepth))].sort((a, b) => a - b)) {
    const level = candidates.filter((path) => getDepth(path) === depth && !attached.has(path));
    for (const path of level) await addAttachedFiles(archive, path, attached);
    found.push(...level.filter((path) => !attached.has(path)));
  }
  return found;
}

/** Returns the first `type` found in the file's first lines, or ''. The readers report damaged lines later. */
export async function readFirstLineType(archive: Archive, path: string): Promise<string> {
  for await (const { number, text = '' } of readLines(await archive.open(path), path)) {
    const type = getString(parseObject(text), 'type').trim().toLowerCase();
    if (type !== '' || number >= FIRST_LINES_MAX) return type;
  }
  return '';
}

export function getDepth(path: string): number {
  return path.split('/').length - 1;
}

async function addAttachedFiles(
  archive: Archive,
  path: string,
  attached: Set<string>,
): Promise<void> {
  try {
    for await (const { text = '' } of readLines(await archive.open(path), path))
      for (const named of findAttachedFiles(archive, text)) if (named !== path) attached.add(named);
  } catch (thrown) {
    // An attachment can have any encoding. If the file is history, its reader rejects the export.
    if (!(thrown instanceof EncodingError)) throw thrown;
  }
}

/** Parses a line in Parley's or Mattermost's format. */
function findAttachedFiles(archive: Archive, text: string): readonly string[] {
  if (!NAMES_JSON_LINES.test(text)) return [];
  const line = parseObject(text);
  const posts = [line['post'], line['direct_post']].filter(isObject);
  const replies = posts.flatMap((post) => getObjects(post, 'replies'));
  const attachments = [...posts, ...replies].flatMap((post) => getObjects(post, 'attachments'));
  // The reader also accepts `files` as a JSON string.
  const files =
    typeof line['files'] === 'string' ? parseObject(`{"files":${line['files']}}`) : line;
  return [...getObjects(files, 'files'), ...attachments].flatMap(
    (file) => findFile(archive, getString(file, 'path')) ?? [],
  );
}
