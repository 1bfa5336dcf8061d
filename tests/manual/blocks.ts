/** Finds the code blocks of the manual and the markers above them. tests/README.md describes the markers. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { marked, type Token } from 'marked';

export const ROOT: string = fileURLToPath(new URL('../..', import.meta.url));
/** Generated folders, and the folders whose pages describe Parley's own tests and benchmarks. */
const SKIPPED = /^(node_modules|dist.*|data.*|coverage|tests|bench|\..*)$/;
const SHELL = new Set(['sh', 'bash', 'shell', 'console']);

export interface Block {
  /** The path relative to the repository root. */
  readonly page: string;
  readonly language: string;
  /** For a `console` block, only the commands after its `$` prompts. */
  readonly code: string;
  /** The text of the HTML comment directly above the block. */
  readonly marker: string | undefined;
}

export function isShell({ language }: Block): boolean {
  return SHELL.has(language);
}

/** Returns the code blocks from every page, in reading order. */
export function readManualBlocks(folder = ''): Block[] {
  return readdirSync(join(ROOT, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return SKIPPED.test(entry.name) ? [] : readManualBlocks(path);
    return path.endsWith('.md') ? parseBlocks(path, readFileSync(join(ROOT, path), 'utf8')) : [];
  });
}

export function parseBlocks(page: string, markdown: string): Block[] {
  const blocks: Block[] = [];
  let previous: Token | undefined;
  void marked.walkTokens(marked.lexer(markdown), (token) => {
    if (token.type === 'code') {
      const [language = ''] = String(token.lang ?? '').split(' ');
      const text = String(token.text);
      const code = language === 'console' ? extractCommands(text) : text;
      const comment = previous?.type === 'html' ? previous.raw : '';
      blocks.push({ page, language, code, marker: /^\s*<!--(.*)-->/s.exec(comment)?.[1]?.trim() });
    }
    if (token.type !== 'space') previous = token;
  });
  return blocks;
}

function extractCommands(transcript: string): string {
  return [...transcript.matchAll(/^\$ ((?:.*\\\n)*.*)/gm)].map(([, line]) => line).join('\n');
}
