/**
 * Runs all code generation: the TypeScript descriptors (buf), the method and query types, the table of error reasons,
 * the OpenAPI descriptions, and the reference pages for the API, errors, configuration, CLI and metrics. With
 * `--check`, it does not write anything, and fails if the committed output is out of date.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { posix } from 'node:path';
import { getOption } from '@bufbuild/protobuf';
import { canonicalEmoji } from '../core/portable/text/emoji-forms.ts';
import { loadEmojiNames } from '../core/markup/emoji-names.ts';
import { reasons, type ReasonRule } from '../proto/gen/parley/v1/options_pb.ts';
import { renderConfigDocument } from '../platform/config/config-document.ts';
import { generateApiTexts } from './api-texts.ts';
import { generateCatalogModules } from './catalogs/modules.ts';
import { cliDocument } from './references/cli.ts';
import { metricsDocument } from './references/metrics.ts';
import { readProtoComments } from './references/proto-comments.ts';

const API_TEXTS_HEADER =
  'Generated from proto/ and docs/build/rest-api.md by `npm run generate`; do not edit.';
const HEADER = 'Generated from proto/parley/v1/errors.proto by `npm run generate`; do not edit.';

function generateEmojiNames(): string {
  const pairs = [...loadEmojiNames()]
    .filter(([name]) => /^[\w+-]+$/.test(name))
    .map(([name, emoji]) => `${name} ${canonicalEmoji(emoji)}`);
  const license = readFileSync(new URL('license', import.meta.resolve('gemoji')), 'utf8');
  return `/** Generated from core/markup/emoji-names.ts by \`npm run generate\`; do not edit. */
/* The names come from emojibase-data, Copyright (c) 2017-2019 Miles Johnson, and from gemoji. Both use this license:

${license}*/
export const NAME_TABLE: string =
  '${pairs.join(',')}';
`;
}

function generateReasonsModule(rules: readonly ReasonRule[]): string {
  const codes = [...new Set(rules.map((rule) => rule.code))];
  // Use function calls, which are half the size of object literals, because web clients download this table on the
  // initial page load.
  const rows = rules.map(({ reason, code, http, retry, close }) => {
    const closes = close === 0 ? '' : `, ${close}`;
    return `  ${reason}: rule('${code}', ${http}, '${retry}'${closes}),`;
  });
  return `/** ${HEADER} */

/** Connect/gRPC codes that reasons use. */
export type Code =
${codes.map((code) => `  | '${code}'`).join('\n')};

/** never: do not repeat; fix: correct it first; sign_in: sign in again; wait: after retryAfterMs;
 * backoff: retry later; reread: reload the state, then retry. */
export type Retry = 'never' | 'fix' | 'sign_in' | 'wait' | 'backoff' | 'reread';

export interface ReasonRule {
  readonly code: Code;
  readonly http: number;
  readonly retry: Retry;
  /** WebSocket close code when it ends a connection; 0 = it never does. */
  readonly close: number;
}

export type Reason =
${rules.map((rule) => `  | '${rule.reason}'`).join('\n')};

export const REASONS: Readonly<Record<Reason, ReasonRule>> = {
${rows.join('\n')}
};

function rule(code: Code, http: number, retry: Retry, close = 0): ReasonRule {
  return { code, http, retry, close };
}
`;
}

function generateErrorsDocument(rules: readonly ReasonRule[]): string {
  const rows = rules.map((rule) => {
    const close = rule.close === 0 ? '' : String(rule.close);
    return `| ${rule.reason} | ${rule.code} | ${rule.http} | ${rule.retry} | ${close} | ${rule.doc} |`;
  });
  return `<!-- ${HEADER} -->
# Errors

Every error has a Connect/gRPC code and a stable reason. The \`retry\` column specifies how a client should respond:

- **never**: do not retry.
- **fix**: correct the request first.
- **sign_in**: sign in again.
- **wait**: retry after \`retryAfterMs\`.
- **backoff**: retry the same request with backoff.
- **reread**: fetch the current state, then repeat the operation.

Clients should reconnect after close codes 4000 to 4499, but not after 4500 to 4999.

| reason | code | HTTP | retry | close | description |
| --- | --- | --- | --- | --- | --- |
${rows.join('\n')}
`;
}

async function main(): Promise<void> {
  const check = process.argv.includes('--check');
  if (!check) execFileSync('node_modules/.bin/buf', ['generate'], { stdio: 'inherit' });
  // Import these dynamically, because buf has only just generated the descriptors.
  const { generateMethodModules } = await import('./method-modules.ts');
  writeOutputs(await generateMethodModules(), check);
  const { file_parley_v1_errors } = await import('../proto/gen/parley/v1/errors_pb.ts');
  const { apiDocument } = await import('./references/api.ts');
  const { serverApiDocument } = await import('./references/server-api.ts');
  const { generateConsoleContract } = await import('./console-contract.ts');
  const { createProgram } = await import('../cli/program.ts');
  const comments = readProtoComments();
  const rules = getOption(file_parley_v1_errors, reasons);
  const outputs = new Map([
    ['core/portable/reasons.ts', generateReasonsModule(rules)],
    ['clients/react/src/emoji/name-table.ts', generateEmojiNames()],
    ...generateCatalogModules(),
    ['clients/web/src/admin/contract.ts', generateConsoleContract()],
    ['docs/reference/errors.md', generateErrorsDocument(rules)],
    ['docs/reference/configuration.md', renderConfigDocument()],
    ['docs/reference/api.md', apiDocument(comments)],
    ['docs/reference/server-api.md', serverApiDocument(comments)],
    ['docs/reference/cli.md', cliDocument(createProgram())],
    ['docs/reference/metrics.md', metricsDocument()],
    ['gateways/rest/api-texts.ts', generateApiTexts(API_TEXTS_HEADER, comments)],
  ]);
  writeOutputs(outputs, check);
}

function writeOutputs(outputs: ReadonlyMap<string, string>, check: boolean): void {
  const patterns = readFileSync('.gitattributes', 'utf8').match(/^\S+(?= linguist-generated)/gm);
  for (const [path, text] of outputs) {
    if (!patterns?.some((pattern) => posix.matchesGlob(`/${path}`, pattern))) {
      process.stderr.write(`${path} is not marked as generated; add it to .gitattributes\n`);
      process.exitCode = 1;
    }
    if (!check) writeFileSync(path, text);
    else if (readFileSync(path, 'utf8') !== text) {
      process.stderr.write(`${path} is out of date; run: npm run generate\n`);
      process.exitCode = 1;
    }
  }
}

await main();
