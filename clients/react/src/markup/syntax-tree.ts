/** Parses code for syntax highlighting, within a budget. This file loads on demand. */
import bash from 'highlight.js/lib/languages/bash';
import cpp from 'highlight.js/lib/languages/cpp';
import csharp from 'highlight.js/lib/languages/csharp';
import css from 'highlight.js/lib/languages/css';
import diff from 'highlight.js/lib/languages/diff';
import go from 'highlight.js/lib/languages/go';
import java from 'highlight.js/lib/languages/java';
import javascript from 'highlight.js/lib/languages/javascript';
import json from 'highlight.js/lib/languages/json';
import kotlin from 'highlight.js/lib/languages/kotlin';
import php from 'highlight.js/lib/languages/php';
import python from 'highlight.js/lib/languages/python';
import ruby from 'highlight.js/lib/languages/ruby';
import rust from 'highlight.js/lib/languages/rust';
import sql from 'highlight.js/lib/languages/sql';
import typescript from 'highlight.js/lib/languages/typescript';
import xml from 'highlight.js/lib/languages/xml';
import yaml from 'highlight.js/lib/languages/yaml';
import { createLowlight } from 'lowlight';

export interface Code {
  readonly text: string;
  readonly language: string;
  /** The fraction of the message's budget that this block may use. */
  readonly share: number;
}

export type SyntaxNode = ReturnType<
  ReturnType<typeof createLowlight>['highlight']
>['children'][number];

const CODE_UNITS_MAX = 8_000;
const LONG_LINE_OR_GAP = /^.{501}|\s{200}/m;
/** Some grammars take quadratic time, so they get the code in windows of about this size. */
const WINDOW_UNITS = 500;
/** Per message, the sum of the squares of the windows' sizes. */
const WORK_MAX = 10_000_000;
const ELEMENTS_MAX = 1_000;

const lowlight = createLowlight({
  bash,
  cpp,
  csharp,
  css,
  diff,
  go,
  java,
  javascript,
  json,
  kotlin,
  php,
  python,
  ruby,
  rust,
  sql,
  typescript,
  xml,
  yaml,
});
lowlight.registerAlias({
  bash: ['shell', 'console'],
  cpp: 'c',
  css: 'scss',
  python: 'python3',
  xml: 'vue',
});

/** The code past the budget is one text node. */
export function parseCode({ text, language, share }: Code): SyntaxNode[] {
  if (text.length > CODE_UNITS_MAX || LONG_LINE_OR_GAP.test(text) || !lowlight.registered(language))
    return [{ type: 'text', value: text }];
  const nodes: SyntaxNode[] = [];
  let [work, elements] = [WORK_MAX * share, ELEMENTS_MAX * share];
  let at = 0;
  for (let size = WINDOW_UNITS; at < text.length && elements >= 0;) {
    const end = text.indexOf('\n', at + size);
    const code = text.slice(at, end === -1 ? undefined : end + 1);
    work -= code.length ** 2;
    if (work < 0) break;
    const { children } = lowlight.highlight(language, code);
    const complete = at + code.length === text.length ? children : takeCompleteLines(children);
    size = complete.length === 0 ? 2 * size : WINDOW_UNITS;
    for (const node of complete) {
      elements -= sumNodes(node, ({ type }) => (type === 'element' ? 1 : 0));
      if (elements < 0) break;
      nodes.push(node);
      at += sumNodes(node, (each) => (each.type === 'text' ? each.value.length : 0));
    }
  }
  return [...nodes, { type: 'text', value: text.slice(at) }];
}

/** A window can end inside a comment or string, so the next one starts at the last line break outside any token. */
function takeCompleteLines(nodes: readonly SyntaxNode[]): SyntaxNode[] {
  const i = nodes.findLastIndex((node) => node.type === 'text' && node.value.includes('\n'));
  const last = nodes[i];
  if (last?.type !== 'text') return [];
  const value = last.value.slice(0, last.value.lastIndexOf('\n') + 1);
  return [...nodes.slice(0, i), { type: 'text', value }];
}

function sumNodes(node: SyntaxNode, measure: (node: SyntaxNode) => number): number {
  const children = node.type === 'element' ? node.children : [];
  return children.reduce((sum, child) => sum + sumNodes(child, measure), measure(node));
}
