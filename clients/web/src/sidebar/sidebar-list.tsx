/**
 * The sidebar's sections and conversations. All lines have one height, so only those near the viewport are rendered.
 * The list is a single tab stop and is navigated with the arrow keys, Home and End.
 */
import {
  type CSSProperties,
  type KeyboardEvent,
  type ReactNode,
  type RefObject,
  useLayoutEffect,
  useState,
} from 'react';
import { flushSync } from 'react-dom';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { getKeyName } from '@parley/react/internal/keys/keys.ts';
import { useRowMenu } from '@parley/react/internal/list/use-row-menu.tsx';
import { countBeyondEdges } from '../unread/counts.ts';
import { EdgeMarker } from '../unread/edge-marker.tsx';
import { useUnreadCounts } from '../unread/use-counts.ts';
import type { SectionItem, SidebarItem } from './sections.ts';
import { SidebarRow } from './sidebar-row.tsx';
import { useVisibleLines } from './use-visible-lines.ts';

const OVERSCAN = 12;

interface SidebarListProps {
  readonly box: RefObject<HTMLDivElement | null>;
  readonly items: readonly SidebarItem[];
  /** The conversations that share their name with another. */
  readonly doubtful: ReadonlySet<string>;
  readonly selected: string | undefined;
  /** The sections that have a + button. */
  readonly adders: Readonly<Record<string, SectionAdder | undefined>>;
  readonly onOpen: (id: string) => void;
  readonly onToggle: (sectionId: string) => void;
}

interface SectionAdder {
  readonly label: string;
  readonly run: () => void;
}

export function SidebarList(props: SidebarListProps): ReactNode {
  const { box, items, selected } = props;
  const visible = useVisibleLines(box, items);
  const { rows: counts } = useUnreadCounts();
  const edges = countBeyondEdges(items, counts, visible);
  const topSection = visible.isScrolled ? items[visible.first - 1]?.section : undefined;
  const pinnedAt = items.findIndex(({ section }) => section === topSection);
  const [focused, setFocused] = useState<string>();
  const { menu, onContextMenu } = useRowMenu(box);
  const selectedAt = items.findIndex(({ id }) => id === selected);
  const focusedAt = items.findIndex(({ id }) => id === focused);
  const active = Math.max(0, focusedAt === -1 ? selectedAt : focusedAt);
  const isListed = selectedAt !== -1;
  useLayoutEffect(() => {
    setFocused(undefined);
    box.current?.querySelector('[aria-current]')?.scrollIntoView({ block: 'nearest' });
  }, [box, selected, isListed]);

  const focusLine = (index: number, block: ScrollLogicalPosition): void => {
    flushSync(() => setFocused(items[index]?.id));
    const button = box.current?.querySelector<HTMLElement>(`[data-index="${index}"] button`);
    // A pinned heading is always in view, so it would not scroll.
    if (index === 0) box.current?.scrollTo(0, 0);
    else button?.scrollIntoView({ block });
    button?.focus({ preventScroll: true });
  };
  const onKeyDown = (e: KeyboardEvent): void => {
    const last = items.length - 1;
    const step = getStep(getKeyName(e), Math.max(1, visible.last - visible.first), last);
    if (step === undefined) return;
    e.preventDefault();
    focusLine(Math.min(Math.max(0, active + step), last), 'nearest');
  };
  // The tab stop and the open conversation are always rendered, so that they can be focused and scrolled to.
  const from = visible.first - OVERSCAN;
  const near = Array.from({ length: visible.last + OVERSCAN - from }, (_, i) => from + i);
  const shown = [...new Set([...near, active, selectedAt, pinnedAt])].sort((a, b) => a - b);
  return (
    <>
      <EdgeMarker edge="above" {...edges.above} onShow={focusLine} />
      <div
        className="list-box"
        ref={box}
        data-scrolled={visible.isScrolled}
        onScroll={visible.measure}
      >
        <ul
          className="list-rows"
          style={getOffset(items.length, items.at(-1)?.section ?? 0)}
          aria-label={strings.conversations}
          onKeyDown={onKeyDown}
          onContextMenu={onContextMenu}
        >
          {shown.map((index) => {
            const item = items[index];
            return (
              item && (
                <li
                  key={item.id}
                  style={getOffset(index, item.section)}
                  aria-posinset={index + 1}
                  aria-setsize={items.length}
                  data-index={index}
                  data-pinned={index === pinnedAt || undefined}
                  onFocus={() => setFocused(item.id)}
                >
                  {item.is === 'section' ? (
                    <SectionHeader {...props} item={item} isActive={index === active} />
                  ) : (
                    <SidebarRow
                      id={item.id}
                      count={counts.get(item.id) ?? 0}
                      isUnread={item.isUnread}
                      isSelected={index === selectedAt}
                      isActive={index === active}
                      isDoubtful={props.doubtful.has(item.id)}
                      onOpen={props.onOpen}
                    />
                  )}
                </li>
              )
            );
          })}
        </ul>
      </div>
      <EdgeMarker edge="below" {...edges.below} onShow={focusLine} />
      {menu}
    </>
  );
}

function getOffset(lines: number, gaps: number): CSSProperties {
  return { '--offset': `calc(${lines} * var(--row) + ${gaps} * var(--gap))` } as CSSProperties;
}

function getStep(key: string, page: number, last: number): number | undefined {
  return { ArrowDown: 1, ArrowUp: -1, PageDown: page, PageUp: -page, Home: -last, End: last }[key];
}

interface SectionHeaderProps extends Pick<SidebarListProps, 'adders' | 'onToggle'> {
  readonly item: SectionItem;
  readonly isActive: boolean;
}

function SectionHeader({ item, isActive, adders, onToggle }: SectionHeaderProps): ReactNode {
  const adder = adders[item.id];
  const tabIndex = isActive ? 0 : -1;
  return (
    <>
      <button
        type="button"
        className="side-row side-section"
        data-section={item.id}
        aria-expanded={!item.isCollapsed}
        tabIndex={tabIndex}
        onClick={() => onToggle(item.id)}
      >
        <Icon name="next" size={11} />
        <bdi className="clip">{item.folderName ?? strings.sidebar.sections[item.id]}</bdi>
      </button>
      {adder && (
        <button
          type="button"
          className="side-row side-button"
          title={adder.label}
          aria-label={adder.label}
          tabIndex={tabIndex}
          onClick={adder.run}
        >
          <Icon name="plus" size={17} />
        </button>
      )}
    </>
  );
}
