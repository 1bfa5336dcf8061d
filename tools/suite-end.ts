/** How a suite of `npm test` ended, from its exit and from what mocha said. */

interface SuiteEnd {
  readonly name: string;
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Its output, or the end of it. */
  readonly said: string;
}

const REPORT_CHARS_MAX = 16 * 1024;
const PASSING = /^ *\d+ passing \(/gm;
/** A failure in mocha's list: its number and suites, its title up to a colon, its error's first line. */
const FAILURE = /^ {2}\d+\) ([^]*?):\n\s*(.*)/gm;
const LINE_CHARS_MAX = 300;
const FAILING = /^ *\d+ failing$/m;

/** The report of a failed suite; undefined = it passed. */
export function failureOf({ name, code, signal, said }: SuiteEnd): string | undefined {
  const summary = [...said.matchAll(PASSING)].at(-1)?.index;
  // A test, or what it runs, that ends the process with 0 takes all tests behind it along.
  if (code === 0 && summary !== undefined) return undefined;
  const how = code === 0 ? 'before its summary' : `with ${code ?? signal}`;
  return `\n== ${name}: ended ${how}\n${worthRepeating(said, summary)}\n`;
}

/** Each failure of a report in one line, for logs of which only the last lines are kept. */
export function failuresInShort(report: string): string[] {
  return [...report.matchAll(FAILURE)].map(([, title = '', error = '']) =>
    `${title.split('\n').at(-1)?.trim()}: ${error}`.slice(0, LINE_CHARS_MAX),
  );
}

/** The failures as mocha lists them; of a suite that did not come to that, what it said last. */
function worthRepeating(said: string, summary: number | undefined): string {
  const listed = said.slice(summary ?? said.length);
  const from = listed.search(FAILING);
  return from === -1
    ? said.slice(-REPORT_CHARS_MAX)
    : listed.slice(from, from + REPORT_CHARS_MAX).trimStart();
}
