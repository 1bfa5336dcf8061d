// @gate
/**
 * Checks that the web client's production build stays within its size budgets and does not use any inline or
 * third-party resources.
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { before, describe, it } from 'mocha';

const DIST = fileURLToPath(new URL('../../clients/web/dist', import.meta.url));
const KB = 1_000;
/**
 * Limits on the compressed script that users wait for: `signIn` is what the page loads initially, and `chat` is what it
 * needs to show a chat. They leave about 15% of headroom, to catch a large dependency rather than ordinary growth.
 */
const BUDGET = { signIn: 102 * KB, chat: 252 * KB };
/** Chat users do not load the API page. */
const OF_API = /^docs-/;
const OF_ENCRYPTION = /\/e2ee-[^/]+\.js$/;
const OF_CONSOLE = /\/(?:\w\w-)?admin-[^/]+$/;

function listAssets(ending: string, isOfApi = false): string[] {
  return readdirSync(join(DIST, 'assets'))
    .filter((file) => file.endsWith(ending) && OF_API.test(file) === isOfApi)
    .map((file) => join(DIST, 'assets', file));
}

function getGzipSize(files: readonly string[]): number {
  return files.reduce((sum, file) => sum + gzipSync(readFileSync(file)).length, 0);
}

/** Returns a script and all of its required imports. */
function withImports(file: string, seen: Set<string> = new Set()): Set<string> {
  if (seen.has(file)) return seen;
  seen.add(file);
  const code = readFileSync(file, 'utf8');
  for (const [, path = ''] of code.matchAll(/(?:\bfrom|\bimport)\s*["']\.\/([^"']+\.js)["']/g))
    withImports(join(DIST, 'assets', path), seen);
  return seen;
}

function reportSizes(sizes: Readonly<Record<string, number>>): void {
  const parts = Object.entries(sizes).map(([part, bytes]) => `${part} ${(bytes / KB).toFixed(1)}`);
  process.stdout.write(`NOTE Web client, kB gzipped: ${parts.join(', ')}\n`);
}

function readIndexHtml(): string {
  return readFileSync(join(DIST, 'index.html'), 'utf8');
}

describe('the web client build', () => {
  before(() => assert.ok(existsSync(DIST), 'clients/web/dist is not built: npm run build'));

  it('the sign-in script stays within its budget', () => {
    const scripts = [...readIndexHtml().matchAll(/(?:src|href)="(\/assets\/[^"]+\.js)"/g)].map(
      (match) => join(DIST, match[1] ?? ''),
    );
    assert.ok(scripts.length > 0);
    reportSizes({ 'sign-in': getGzipSize(scripts) });
    assert.ok(getGzipSize(scripts) <= BUDGET.signIn, `${getGzipSize(scripts)} bytes`);
  });

  it('the chat script stays within its budget, and the other parts load separately', () => {
    const isFirst = (file: string): boolean =>
      /\/(?:index|session|en-chat)-[\w-]{8}\.js$/.test(file);
    const entries = listAssets('.js').filter(isFirst);
    assert.equal(entries.length, 3);
    const needed = new Set(entries.flatMap((file) => [...withImports(file)]));
    const script = getGzipSize([...needed]);
    const later = listAssets('.js').filter((file) => !needed.has(file));
    const isRare = (file: string): boolean => !OF_ENCRYPTION.test(file) && !OF_CONSOLE.test(file);
    const styles = listAssets('.css');
    const sizes = {
      chat: script,
      'other screens': getGzipSize(later.filter(isRare)),
      encryption: getGzipSize(later.filter((file) => OF_ENCRYPTION.test(file))),
      console: getGzipSize([...later, ...styles].filter((file) => OF_CONSOLE.test(file))),
      'API page': getGzipSize([...listAssets('.js', true), ...listAssets('.css', true)]),
      styles: getGzipSize(styles.filter((file) => !OF_CONSOLE.test(file))),
      fonts: getGzipSize(listAssets('.woff2')),
    };
    reportSizes(sizes);
    assert.ok(script <= BUDGET.chat, `${script} bytes of script`);
    for (const [part, bytes] of Object.entries(sizes))
      assert.ok(bytes > 0, `no separate files for ${part}`);
  });

  it('the page has no inline script, style or handler', () => {
    assert.doesNotMatch(readIndexHtml(), /<script(?![^>]*\bsrc=)/);
    assert.doesNotMatch(readIndexHtml(), /<style|\sstyle=|\son\w+=/);
  });

  it('the styles and the page load nothing from third parties', () => {
    const foreign = /(?:src|href)="https?:|url\(\s*["']?(?:https?:)?\/\//;
    assert.doesNotMatch(readIndexHtml(), foreign);
    for (const file of listAssets('.css')) assert.doesNotMatch(readFileSync(file, 'utf8'), foreign);
  });

  it('scripts do not evaluate strings as code', () => {
    const pdfJs = ['pdf.js', 'worker.js'].map((name) => join(DIST, 'pdfjs', name));
    for (const file of [...listAssets('.js'), ...pdfJs])
      assert.doesNotMatch(readFileSync(file, 'utf8'), /\beval\(|new Function\(/);
  });

  it('the service worker does not download PDF.js', () => {
    assert.doesNotMatch(readFileSync(join(DIST, 'service-worker.js'), 'utf8'), /pdfjs\//);
  });

  it('the scripted development workspace is not included', () => {
    for (const file of listAssets('.js'))
      assert.doesNotMatch(readFileSync(file, 'utf8'), /scripted workspace/);
  });
});
