/** The formatting buttons and the preview of the draft. The toolbar is one tab stop, and the arrow keys move within it. */
import type { Conversation } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import {
  type KeyboardEvent,
  type ReactNode,
  type RefObject,
  useDeferredValue,
  useState,
} from 'react';
import { getTextDirection } from '@parley/sdk/portable/text/text-direction';
import { Icon } from '../ui/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { FormattedText } from '../markup/formatted-text.tsx';
import { EmojiButton } from './emoji-button.tsx';
import { insertLink, startMention, toggleCode, toggleLines, toggleStyle } from './format-edits.ts';
import { parseDraft } from '../markup/parse-draft.ts';
import { useIsBoxed } from './use-is-touch.ts';
import './format-toolbar.css';
import { getFlip } from '../i18n/direction.ts';

interface FormatToolbarProps {
  readonly conversation: Conversation;
  readonly field: RefObject<HTMLTextAreaElement | null>;
}

interface Tool {
  readonly name: keyof typeof strings.writing.tools;
  readonly path: string;
  /** The button is hidden where the toolbar does not fit. */
  readonly isOptional?: boolean;
  readonly apply: (field: HTMLTextAreaElement) => void;
}

const TOOLS: readonly Tool[] = [
  {
    name: 'bold',
    path: 'M7.5 5H13a3.3 3.3 0 0 1 0 6.6H7.5h6a3.7 3.7 0 0 1 0 7.4h-6zM8.3 5v14',
    apply: (field) => toggleStyle(field, '**'),
  },
  {
    name: 'italic',
    path: 'M10.5 5h7M6.5 19h7M14 5l-4 14',
    apply: (field) => toggleStyle(field, '_'),
  },
  {
    name: 'strike',
    isOptional: true,
    path: 'M4.5 12h15M16.3 7.5C15.8 5.9 14.2 5 12 5 9.5 5 8 6.3 8 8.2q0 .8.5 1.4M7.5 16c.5 2 2.2 3 4.5 3 2.7 0 4.4-1.3 4.4-3.3q0-.6-.2-1.2',
    apply: (field) => toggleStyle(field, '~~'),
  },
  { name: 'code', path: 'M8.5 7l-5 5 5 5M15.5 7l5 5-5 5', apply: toggleCode },
  {
    name: 'bullet',
    path: 'M9 7h11M9 12h11M9 17h11M4.5 7h.2M4.5 12h.2M4.5 17h.2',
    apply: (field) => toggleLines(field, 'bullet'),
  },
  {
    name: 'link',
    path: 'M10 16.5H7.5a4.5 4.5 0 0 1 0-9H10M14 7.5h2.5a4.5 4.5 0 0 1 0 9H14M8.5 12h7',
    apply: (field) => insertLink(field, strings.writing.linkLabel),
  },
  {
    name: 'quote',
    isOptional: true,
    path: 'M5 5v14M10 7.5h10M10 12h10M10 16.5h6',
    apply: (field) => toggleLines(field, 'quote'),
  },
  {
    name: 'mention',
    isOptional: true,
    path: 'M15.5 12a3.5 3.5 0 1 1-7 0 3.5 3.5 0 0 1 7 0zv1.2a2.5 2.5 0 0 0 5 0V12a8.5 8.5 0 1 0-3.5 6.9',
    apply: startMention,
  },
];
const EYE =
  'M2.5 12S6 6 12 6s9.5 6 9.5 6-3.5 6-9.5 6-9.5-6-9.5-6zM14.5 12a2.5 2.5 0 1 1-5 0 2.5 2.5 0 0 1 5 0z';

export function FormatToolbar(props: FormatToolbarProps): ReactNode {
  const { field } = props;
  // Without the box, the emoji button is inside the field.
  const hasEmoji = useIsBoxed();
  const [hasPreview, setPreview] = useState(false);
  const [active, setActive] = useState(0);
  const getTabIndex = (index: number): number => (index === active ? 0 : -1);
  return (
    <>
      {hasPreview && <DraftPreview conversation={props.conversation} />}
      <div
        className="format-toolbar"
        role="toolbar"
        aria-label={strings.formatting}
        onKeyDown={moveFocus}
        onFocus={(e) => {
          const index = getButtons(e.currentTarget).indexOf(e.target);
          if (index >= 0) setActive(index);
        }}
      >
        {TOOLS.map(({ name, path, isOptional = false, apply }, i) => (
          <ToolButton
            key={name}
            name={name}
            label={strings.writing.tools[name]}
            path={path}
            isOptional={isOptional}
            tabIndex={getTabIndex(i)}
            onClick={() => field.current && apply(field.current)}
          />
        ))}
        {hasEmoji && <EmojiButton {...props} tabIndex={getTabIndex(TOOLS.length)} />}
        <ToolButton
          label={strings.showPreview}
          path={EYE}
          tabIndex={getTabIndex(TOOLS.length + Number(hasEmoji))}
          isPressed={hasPreview}
          onClick={() => setPreview(!hasPreview)}
        />
      </div>
    </>
  );
}

interface ToolButtonProps {
  readonly name?: string;
  readonly label: string;
  readonly path: string;
  readonly tabIndex: number;
  readonly isOptional?: boolean;
  readonly isPressed?: boolean;
  readonly onClick: () => void;
}

function ToolButton(props: ToolButtonProps): ReactNode {
  const { name, label, path, tabIndex, isOptional, isPressed, onClick } = props;
  return (
    <button
      type="button"
      className="icon-button"
      title={label}
      aria-label={label}
      aria-pressed={isPressed}
      data-tool={name}
      data-optional={isOptional}
      tabIndex={tabIndex}
      // Keep the field's selection visible and the on-screen keyboard open.
      onPointerDown={(e) => e.preventDefault()}
      onClick={onClick}
    >
      <Icon path={path} />
    </button>
  );
}

function getButtons(toolbar: HTMLElement): HTMLElement[] {
  return [...toolbar.querySelectorAll<HTMLElement>(':scope > button')];
}

function moveFocus(e: KeyboardEvent<HTMLElement>): void {
  const buttons = getButtons(e.currentTarget).filter((button) => button.offsetWidth > 0);
  const at = buttons.findIndex((button) => button === e.target);
  const flip = getFlip(e.target);
  const next = { ArrowRight: at + flip, ArrowLeft: at - flip, Home: 0, End: -1 }[e.key];
  if (at < 0 || next === undefined || e.altKey) return;
  e.preventDefault();
  buttons.at(next % buttons.length)?.focus();
}

/** A longer draft cannot be sent, so it is not parsed on every key press. */
const PREVIEW_UNITS_MAX = 16_000;

function DraftPreview({ conversation }: { conversation: Conversation }): ReactNode {
  const client = useClient();
  const markup = useDeferredValue(useStore(conversation.draft).text.slice(0, PREVIEW_UNITS_MAX));
  const text = parseDraft(markup, client, conversation);
  return (
    // oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex -- the arrow keys scroll a long preview
    <div
      className="draft-preview text"
      role="group"
      aria-label={strings.showPreview}
      dir={getTextDirection(text.body)}
      tabIndex={0}
    >
      {markup.trim() === '' ? (
        <span className="muted">{strings.writing.emptyPreview}</span>
      ) : (
        <FormattedText text={text} isActive={false} />
      )}
    </div>
  );
}
