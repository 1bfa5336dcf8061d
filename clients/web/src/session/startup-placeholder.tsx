/**
 * The placeholder shown while the client is starting up: the last known conversation list, next to the logo. Clicking a
 * row opens that conversation as soon as the client is ready.
 */
import { type ReactNode, useLayoutEffect, useRef, useState } from 'react';
import { Splash } from '../art/splash.tsx';
import type { Layout } from '@parley/react/internal/ui/layout.ts';
import { openConversation, usePageRoute, useRoute } from '../navigation/route.ts';
import { readLayout } from '../layout/layout-cache.ts';
import { renderSnapshot } from '../list/snapshot.ts';

export function StartupPlaceholder({ userId }: { userId: string }): ReactNode {
  const [layout] = useState(readLayout);
  const [list] = useState(() => renderSnapshot(userId, layout));
  return list === undefined ? <Splash /> : <SnapshotList list={list} layout={layout} />;
}

function SnapshotList({ list, layout }: { list: DocumentFragment; layout: Layout }): ReactNode {
  const selected = useRoute();
  const isPage = usePageRoute() !== undefined && layout === 'workspace';
  const region = useRef<HTMLElement>(null);
  useLayoutEffect(() => {
    const node = region.current;
    if (node === null) return;
    node.append(list);
    // On a phone, the logo area that would normally have focus is hidden.
    if (document.activeElement === document.body) node.focus();
    requestAnimationFrame(() => performance.mark('first-row'));
    return () => transferViewState(node);
  }, [list]);
  useLayoutEffect(() => {
    for (const row of getRows(region.current))
      row.ariaCurrent = row.dataset['conversation'] === selected ? 'true' : null;
  }, [selected]);
  return (
    <div
      className="shell"
      data-layout={layout}
      data-pane={selected === undefined && !isPage ? 'list' : 'talk'}
    >
      <nav
        className="region region-list"
        ref={region}
        tabIndex={-1}
        onClick={(e) => {
          const id = getConversationId((e.target as Element).closest('.list-row'));
          if (id !== undefined) openConversation(id);
        }}
      />
      <div className="region region-main">
        <Splash />
      </div>
    </div>
  );
}

/** Transfers the focus and scroll position to the live list, which replaces this list in the same event loop iteration. */
function transferViewState(region: HTMLElement): void {
  const top = region.querySelector('.list-box')?.scrollTop ?? 0;
  const focused = region.contains(document.activeElement)
    ? getConversationId(document.activeElement)
    : undefined;
  queueMicrotask(() => {
    const box = document.querySelector('.list-box');
    if (box !== null) box.scrollTop = top;
    // An open conversation manages its own focus.
    if (document.querySelector('.shell[data-pane="list"]') === null) return;
    getRows(box)
      .find((row) => getConversationId(row) === focused)
      ?.focus({ preventScroll: true });
  });
}

function getRows(within: Element | null): HTMLElement[] {
  return [...(within?.querySelectorAll<HTMLElement>('.list-row') ?? [])];
}

function getConversationId(row: Element | null): string | undefined {
  return (row as HTMLElement | null)?.dataset['conversation'];
}
