/** Syntax highlighting. The syntax tree is rendered as React elements, so code is never parsed as HTML. */
import type { ReactNode } from 'react';
import { type Code, parseCode, type SyntaxNode } from './syntax-tree.ts';
import './highlight.css';

export function highlightCode(code: Code): ReactNode {
  return parseCode(code).map(renderNode);
}

function renderNode(node: SyntaxNode, key: number): ReactNode {
  if (node.type !== 'element') return node.type === 'text' ? node.value : null;
  const { className } = node.properties;
  return (
    <span key={key} className={Array.isArray(className) ? String(className[0]) : undefined}>
      {node.children.map(renderNode)}
    </span>
  );
}
