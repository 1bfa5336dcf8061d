/** The emoji picker, with search, category tabs and custom emoji. */
import { useMe } from '@parley/sdk/react';
import { type KeyboardEvent, type ReactNode, useEffect, useId, useRef, useState } from 'react';
import {
  EMOJI_CATEGORIES,
  searchEmoji,
  type StandardEmoji,
  useHasFeature,
} from '@parley/sdk/internal';
import { strings } from '../i18n/strings.ts';
import { canonicalEmoji } from '@parley/sdk/portable/text/emoji-forms';
import { useCustomEmoji } from './catalog.ts';
import { renderEmojiNames } from './named-emoji.tsx';
import { loadStandardEmoji } from './picker-data.ts';
import { type NamedEmoji, searchNames } from './short-names.ts';
import { useHost } from '../ui/host.ts';
import { getFlip } from '../i18n/direction.ts';
import { isImeKey } from '../ui/ime.ts';

export interface EmojiPanelProps {
  readonly onSelect: (emoji: string) => void;
  readonly onManage: () => void;
}

const CUSTOM_GROUP = -1;
const CATEGORIES = [...EMOJI_CATEGORIES, ['custom', '⭐', CUSTOM_GROUP]] as const;
type Category = (typeof CATEGORIES)[number];
const COLUMNS = 8;
const RESULTS_MAX = 160;

export function EmojiPanel({ onSelect, onManage }: EmojiPanelProps): ReactNode {
  const id = useId();
  const root = useRef<HTMLDivElement>(null);
  const [text, setText] = useState('');
  const [category, setCategory] = useState<Category>(CATEGORIES[0]);
  const query = text.trim().toLowerCase().replaceAll(':', '');
  const { items, emptyText } = usePickerItems(query, category[2]);
  const hasCustom = useHasFeature()('customEmoji');
  const isGuest = useMe().kind === 'guest';
  useEffect(() => {
    // On a phone, focusing the search field would open the keyboard and cover the emoji.
    const isTouch = matchMedia('(pointer: coarse)').matches;
    root.current?.querySelector<HTMLElement>(isTouch ? '[role="tab"]' : 'input')?.focus();
  }, []);
  const handleSearchKey = (e: KeyboardEvent): void => {
    if (isImeKey(e.nativeEvent) || items[0] === undefined) return;
    if (e.key === 'Enter') onSelect(items[0].text);
    else if (e.key === 'ArrowDown')
      root.current?.querySelector<HTMLElement>('[role="gridcell"]')?.focus();
    else return;
    e.preventDefault();
  };
  const choose = (next: Category): void => {
    setCategory(next);
    setText('');
  };
  const title = query === '' ? strings.emojiCategories[category[0]] : strings.emojiResults;
  return (
    <div className="emoji-picker" ref={root}>
      <input
        type="search"
        className="input"
        aria-label={strings.findEmoji}
        placeholder={strings.findEmoji}
        value={text}
        onChange={(e) => setText(e.target.value)}
        onKeyDown={handleSearchKey}
      />
      <CategoryTabs {...{ category, choose, hasCustom }} />
      <div className="emoji-heading">
        <b id={id}>{title}</b>
        {hasCustom && !isGuest && (
          <button type="button" className="link-button" onClick={onManage}>
            {strings.addEmoji}
          </button>
        )}
      </div>
      <div className="emoji-viewport" role="tabpanel" aria-labelledby={id} key={title + query}>
        {items.length === 0 ? (
          <p className="note" role="status">
            {emptyText}
          </p>
        ) : (
          <EmojiGrid {...{ items, title, onSelect }} />
        )}
      </div>
    </div>
  );
}

function usePickerItems(query: string, group: number): { items: NamedEmoji[]; emptyText: string } {
  const [standard, setStandard] = useState<readonly StandardEmoji[]>();
  const { serverUrl } = useHost();
  useEffect(
    () => void loadStandardEmoji(serverUrl).then(setStandard, () => setStandard([])),
    [serverUrl],
  );
  const custom = useCustomEmoji();
  const names = custom.emoji?.map(({ name }) => name).toSorted() ?? [];
  const toItem = ({ emoji, label }: StandardEmoji): NamedEmoji => ({
    name: label,
    text: canonicalEmoji(emoji),
  });
  if (query !== '') {
    const labeled = searchEmoji(standard ?? [], query).map(toItem);
    const unique = new Map(
      [...searchNames(query, names), ...labeled].map((each) => [each.text, each]),
    );
    return { items: [...unique.values()].slice(0, RESULTS_MAX), emptyText: strings.noEmoji };
  }
  if (group !== CUSTOM_GROUP)
    return {
      items: (standard ?? []).filter((each) => each.group === group).map(toItem),
      emptyText: standard ? strings.emojiNotLoaded : strings.loading,
    };
  const pendingText = custom.hasFailed ? strings.emojiNotLoaded : strings.loading;
  return {
    items: names.map((name) => ({ name, text: `:${name}:` })),
    emptyText: custom.emoji ? strings.noCustomEmoji : pendingText,
  };
}

interface CategoryTabsProps {
  readonly category: Category;
  readonly hasCustom: boolean;
  readonly choose: (category: Category) => void;
}

function CategoryTabs({ category, hasCustom, choose }: CategoryTabsProps): ReactNode {
  return (
    <div role="tablist" onKeyDown={(e) => moveFocus(e, 1)?.click()}>
      {CATEGORIES.filter(([name]) => hasCustom || name !== 'custom').map((each) => (
        <button
          type="button"
          role="tab"
          key={each[0]}
          title={strings.emojiCategories[each[0]]}
          aria-label={strings.emojiCategories[each[0]]}
          aria-selected={each === category}
          tabIndex={each === category ? 0 : -1}
          onClick={() => choose(each)}
        >
          {each[1]}
        </button>
      ))}
    </div>
  );
}

interface EmojiGridProps extends Pick<EmojiPanelProps, 'onSelect'> {
  readonly items: readonly NamedEmoji[];
  readonly title: string;
}

function EmojiGrid({ items, title, onSelect }: EmojiGridProps): ReactNode {
  return (
    <div role="grid" aria-label={title} onKeyDown={(e) => moveFocus(e, COLUMNS)}>
      {Array.from({ length: Math.ceil(items.length / COLUMNS) }, (_, row) => (
        <div role="row" key={row}>
          {items.slice(row * COLUMNS, (row + 1) * COLUMNS).map(({ name, text }, column) => (
            <button
              type="button"
              role="gridcell"
              key={text}
              title={name}
              aria-label={name}
              tabIndex={row + column === 0 ? 0 : -1}
              onClick={() => onSelect(text)}
            >
              {renderEmojiNames(text)}
            </button>
          ))}
        </div>
      ))}
    </div>
  );
}

/** Handles an arrow key, and returns the button that received the focus. */
function moveFocus(e: KeyboardEvent, columns: number): HTMLElement | undefined {
  const flip = getFlip(e.target);
  const step = { ArrowLeft: -flip, ArrowRight: flip, ArrowUp: -columns, ArrowDown: columns }[e.key];
  if (step === undefined) return undefined;
  e.preventDefault();
  const buttons = [...e.currentTarget.querySelectorAll('button')];
  const next = buttons[buttons.findIndex((button) => button === e.target) + step];
  next?.focus();
  return next;
}
