/**
 * Collects the descriptions for the API spec (`/v1/openapi.json`). Descriptions of methods, messages and fields come
 * from their comments in proto/. Descriptions of the plain API's responses come from the table in
 * docs/build/rest-api.md.
 */
import { readFileSync } from 'node:fs';
import type { ProtoComments } from './references/proto-comments.ts';

export function generateApiTexts(header: string, { methods, types }: ProtoComments): string {
  const texts = [...[...methods].map(summarize), ...readPlainCallDocs(), ...types];
  const lines = texts.map(([name, text]) => `${name}: ${text}`);
  return `/** ${header} */

const LINES = \`
${lines.join('\n').replaceAll(/[\\`]|\$\{/g, String.raw`\$&`)}
\`;

/** By the name of a method, \`POST /path\` of a plain call, \`Message\` or \`Message.field\`. */
export const API_TEXTS: ReadonlyMap<string, string> = new Map(
  LINES.split('\\n').map((line) => {
    const end = line.indexOf(': ');
    return [line.slice(0, end), line.slice(end + 2)];
  }),
);
`;
}

type Description = readonly [name: string, text: string];

/** Returns the first paragraph, dropping its last sentence if that sentence introduces a table. */
function summarize([name, comment]: Description): Description {
  const [paragraph = ''] = comment.split('\n\n');
  return [name, toOneLine(paragraph).replace(/ ?[^.]*:$/, '')];
}

function readPlainCallDocs(): Description[] {
  const page = readFileSync('docs/build/rest-api.md', 'utf8');
  const rows = page.matchAll(/^\| (`[A-Z]+ \/.*`) \| .* \| (.*) \|$/gm);
  return [...rows].flatMap(([, calls = '', text = '']) =>
    [...calls.matchAll(/`(.*?)`/g)].map(([, call = '']): Description => [call, toOneLine(text)]),
  );
}

/** Drops any sentence or parenthetical that is just a link, because the links point to other pages. */
function toOneLine(markdown: string): string {
  return markdown
    .replaceAll(/\s+/g, ' ')
    .replaceAll(/ \(\[[^\]]*\]\([^)]*\)\)| ?(?<![^.] )\[[^\]]*\]\([^)]*\)\./g, '')
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, '$1')
    .trim();
}
