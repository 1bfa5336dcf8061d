/** Runs first in every bundle, and makes stack traces name source lines. V8 formats a trace only when code reads it. */
import { findSourceLine } from './line-table.ts';

const FOLDER = new URL('.', import.meta.url).href;
/** Some libraries read the trace of every failed call, so repeated frames must not read the disk. */
const CACHED_FRAMES_MAX = 1000;
const cache = new Map<string, string>();
const formatTrace = Error.prepareStackTrace.bind(Error);

Error.prepareStackTrace = (error, frames): string => {
  let trace = String(formatTrace(error, frames));
  for (const frame of frames) {
    const file = frame.getFileName();
    if (file?.startsWith(FOLDER) !== true) continue;
    const [line, column] = [frame.getLineNumber() ?? 0, frame.getColumnNumber() ?? 0];
    trace = trace.replace(`${file}:${line}:${column}`, (position) => {
      try {
        const source =
          cache.get(position) ?? findSourceLine(new URL(`${file}.lines`), line, column) ?? position;
        if (cache.size >= CACHED_FRAMES_MAX) cache.clear();
        cache.set(position, source);
        return source;
      } catch {
        // The process may have run out of file descriptors. The original error matters more.
        return position;
      }
    });
  }
  return trace;
};
