import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../sdk/test/test-seed.ts';
import { parseCode, type SyntaxNode } from './syntax-tree.ts';

function readText(node: SyntaxNode): string {
  if (node.type === 'element') return node.children.map(readText).join('');
  return node.type === 'text' ? node.value : '';
}

function listTokens(nodes: readonly SyntaxNode[]): string[] {
  return nodes.flatMap((node) =>
    node.type === 'element' ? [readText(node), ...listTokens(node.children)] : [],
  );
}

/**
 * Counts the attempts to match a regular expression, which measures work independently of the machine. Runs in its own
 * process, because replacing `exec` permanently disables V8's fast paths.
 */
function countMatches(text: string, language: string): number {
  const script = `
    import { parseCode } from ${JSON.stringify(new URL('syntax-tree.ts', import.meta.url))};
    const code = ${JSON.stringify({ text, language, share: 1 })};
    parseCode(code); // Compiles the grammars.
    const { exec } = RegExp.prototype;
    let count = 0;
    RegExp.prototype.exec = function (input) { count++; return exec.call(this, input); };
    parseCode(code);
    process.stdout.write(String(count));`;
  return Number(execFileSync(process.execPath, ['--input-type=module', '-e', script]));
}

describe('syntax highlighting', () => {
  it('keeps strings whole that cross a window or are longer than one', () => {
    const strings = [20, 20, 90, 20].map((lines) => `"""${'if it is a line\n'.repeat(lines)}"""`);
    const text = strings.map((each) => `a = ${each}\n`).join('');
    assert.deepEqual(listTokens(parseCode({ text, language: 'python', share: 1 })), strings);
  });

  it('does not stall on languages that embed each other', () => {
    const text = `${'<script>html`'.repeat(37)}\n`.repeat(7);
    const count = countMatches(text, 'html');
    assert.ok(count > 0 && count < 10 * text.length, `${count} attempts`);
  });

  it('keeps all text, and stays within its share of the elements', async () => {
    const unit = fc.constantFrom('1,', 'a ', '"', '/*', '*/', '(', '<a>', '`${', '#', '😀');
    const line = fc.array(unit, { minLength: 1 }).map((units) => `${units.join('')}\n`);
    const languages = fc.constantFrom('cpp', 'js', 'json', 'xml', 'ruby', 'yaml', 'unknown');
    await fc.assert(
      fc.property(line, languages, fc.constantFrom(1, 0.1), (each, language, share) => {
        const text = each.repeat((8_000 * share) / each.length);
        const nodes = parseCode({ text, language, share });
        assert.equal(nodes.map(readText).join(''), text);
        assert.ok(listTokens(nodes).length <= 1_000 * share);
      }),
      { seed: deriveSeed(73), numRuns: 50 },
    );
  });
});
