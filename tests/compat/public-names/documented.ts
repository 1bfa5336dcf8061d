/** Decides which names the user docs show. It compares words, so a common word such as `name` counts for every type. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './source-files.ts';

const USER_DOCS = [
  'README.md',
  'clients/{sdk,react,server-node}/README.md',
  'docs/{administer,build,concepts,install,operate,reference,use}/**/*.md',
];
const CODE = /```[^]*?```|`[^`\n]+`/g;
const WORD = /[\w-]+/g;
/** The references show the other kinds in headings and tables too. */
const SHOWN_AS_CODE = /^(sdk-|library|cli-json-key)/;
/** The kind, and what a program need not spell out: a package, the type that has a member, and a method's service. */
const PREFIX = /^\S+ (@\S+ )?([A-Z]\w*(?=[.[])|parley\.\S+\/)?/;

/** Takes and returns lines in the snapshot's format. */
export function filterDocumented(lines: readonly string[]): string[] {
  const pages = globSync(USER_DOCS, { cwd: ROOT }).map((path) =>
    readFileSync(join(ROOT, path), 'utf8'),
  );
  const inText = new Set(pages.join('\n').match(WORD));
  const inCode = new Set(
    pages
      .flatMap((page) => page.match(CODE) ?? [])
      .join('\n')
      .match(WORD),
  );
  return lines.filter((line) => {
    const shown = SHOWN_AS_CODE.test(line) ? inCode : inText;
    return (
      line
        .replace(PREFIX, '')
        .match(WORD)
        ?.every((word) => shown.has(word)) ?? true
    );
  });
}
