/**
 * A message in the timeline. All rows share one roving tab stop. The time and status are shown in fixed-width boxes at
 * the end of the bubble, so that receipts and check marks never change the row's height.
 */
import {
  findVotedOption,
  type MessageRow,
  type Quote,
  type SendState,
  SYSTEM_USER_ID,
} from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type CSSProperties, memo, type MouseEvent, type ReactNode, useState } from 'react';
import { BotBadge } from '../art/bot-badge.tsx';
import { FlagAvatar } from '../art/flag.tsx';
import { Icon, Tick } from '../art/icons.tsx';
import type { MenuAnchor } from '../chat/menu.ts';
import { lazyModule } from '../chat/lazy-module.ts';
import { useDistinctName } from '../chat/duplicate-names.tsx';
import { useHasFeature } from '../chat/use-feature.ts';
import { useIsReadOnly, useName } from '../chat/use-title.ts';
import { useTimes } from '../chat/use-times.tsx';
import { deriveFlag } from '../art/flag-pattern.ts';
import { EmojiText } from '../emoji/lazy-emoji.tsx';
import { Attachments } from '../media/attachments.tsx';
import { LinkPreview } from '../media/link-preview.tsx';
import { isOnlyEmoji } from '../text/emoji.ts';
import { loadRareStrings, strings } from '../i18n/strings.ts';
import { ThreadLink } from '../threads/thread-link.tsx';
import { MessageSlot } from '../user-data/slots.tsx';
import { Buttons } from './buttons.tsx';
import { type Failure, getFailure } from './failure.ts';
import { FormattedText } from './formatted-text.tsx';
import type { RunPosition } from './items.ts';
import { QuoteText } from './inline-text.tsx';
import { getRowText, useSpokenText } from './row-text.ts';
import { writtenMentions } from './written-mentions.ts';

export interface FeedItemProps {
  readonly isActive: boolean;
  readonly setSize: number;
}

export interface RowActions {
  readonly conversationId: string;
  readonly openMenu: (key: string, near: MenuAnchor) => void;
  /** Opens the direct conversation with a user. */
  readonly openDirect: (userId: string) => void;
  /** Jumps to the message that a reply quotes. */
  readonly jumpToQuoted: (sequence: number) => void;
  readonly react: (key: string, emoji: string, isOn: boolean) => void;
  readonly press: (sequence: number, buttonId: string) => Promise<void>;
}

interface MessageProps extends FeedItemProps {
  readonly row: MessageRow;
  readonly run: RunPosition;
  readonly isGroup: boolean;
  /** True if the conversation is encrypted but this message is not. */
  readonly isPlaintext: boolean;
  readonly hue: number | undefined;
  readonly quotedHue: number | undefined;
  readonly actions: RowActions;
}

export const MessageArticle = memo(function MessageArticle(props: MessageProps): ReactNode {
  const { row, run, actions } = props;
  const state = useStore(row.state);
  // `getFailure` also reads this store, so the row must re-render when the store changes.
  useStore(row.change?.state);
  const failure = getFailure(row);
  const accountName = useDistinctName(row.sender);
  // For imported messages, a single integration account may represent several senders.
  const name = row.content?.origin?.sender || accountName || strings.someone;
  const time = useTimes().formatTime(row.timeMs);
  // Animate the message into place if the user has just written it.
  const [isFresh] = useState(row.sequence === undefined);
  const hasHint = !row.deleted && (isUndecrypted(state) || writtenMentions.has(row.key));
  const hints = useHints(hasHint);
  const label = [
    row.mine ? strings.youName : name,
    useSpokenText(row, useClient()),
    row.edited && !row.deleted ? strings.edited : '',
    isDisappearing(row) ? strings.vanishes : '',
    props.isPlaintext ? strings.plaintextMessage : '',
    time,
    state === undefined || failure?.isSend ? '' : strings.states[state.is],
    failure?.text ?? '',
  ];
  return (
    <article
      className={getRowClass(props, isFresh)}
      style={{ '--hue': `var(--dye-${props.hue ?? deriveFlag(row.sender).hue})` } as CSSProperties}
      data-key={row.key}
      data-sequence={row.sequence}
      data-state={state?.is}
      data-step={state?.is === 'SENDING' ? state.step : undefined}
      tabIndex={props.isActive ? 0 : -1}
      aria-label={label.filter((part) => part !== '').join(', ')}
      aria-posinset={row.sequence}
      aria-setsize={props.setSize}
      onContextMenu={(e) => openMenuAt(e, props)}
    >
      {props.isGroup && !row.mine && run.last && <SenderFlag userId={row.sender} hue={props.hue} />}
      <div className="bubble">
        <MessageHeader {...props} name={name} />
        <Attachments row={row} state={state} isActive={props.isActive} />
        <LinkPreview row={row} isActive={props.isActive} />
        <div className="flow" dir="auto">
          <MessageBody row={row} isActive={props.isActive} />
          <Meta {...props} time={time} tick={failure === undefined ? state?.is : 'FAILED'} />
        </div>
        {row.content?.buttons !== undefined && (
          <Buttons row={row} isActive={props.isActive} press={actions.press} />
        )}
        <button
          type="button"
          className="sr-only"
          tabIndex={-1}
          aria-haspopup="menu"
          aria-label={strings.messageActions}
          onClick={(e) => actions.openMenu(row.key, e.currentTarget)}
        />
      </div>
      {getChips(row).length > 0 && (
        <Reactions row={row} isActive={props.isActive} react={actions.react} />
      )}
      <ThreadLink row={row} isActive={props.isActive} />
      {hints && hasHint && <hints.SenderHints row={row} isActive={props.isActive} />}
      {failure !== undefined && <FailureNotice failure={failure} />}
    </article>
  );
});

const useHints = lazyModule(
  async () => (await Promise.all([import('./sender-hints.tsx'), loadRareStrings()]))[0],
);

function isUndecrypted(state: SendState | undefined): boolean {
  return state !== undefined && 'undecrypted' in state;
}

function openMenuAt(e: MouseEvent<HTMLElement>, { row, actions }: MessageProps): void {
  if (window.getSelection()?.isCollapsed === false) return;
  e.preventDefault();
  const isKey = e.clientX === 0 && e.clientY === 0;
  actions.openMenu(row.key, isKey ? e.currentTarget : { x: e.clientX, y: e.clientY });
}

/** Take the initials from the name alone, without the suffix that distinguishes users with the same name. */
function SenderFlag({ userId, hue }: { userId: string; hue: number | undefined }): ReactNode {
  return <FlagAvatar id={userId} name={useName(userId)} size="small" {...hueProp(hue)} />;
}

/** Shows the sender, and the message being replied to or forwarded. */
function MessageHeader(props: MessageProps & { readonly name: string }): ReactNode {
  const { row } = props;
  const author = useDistinctName(row.content?.forwardUserId);
  const sender = useStore(useClient().people.get(row.sender));
  // Without a visible name, a system message in a DM would appear to come from the other user.
  const isSystem = row.sender === SYSTEM_USER_ID;
  return (
    <>
      {props.run.first && !row.mine && (!props.isGroup || isSystem) && (
        <div className={isSystem ? 'speaker' : 'sr-only'}>
          <bdi>{props.name}</bdi>
        </div>
      )}
      {props.run.first && !row.mine && props.isGroup && !isSystem && (
        <button
          type="button"
          className="speaker"
          title={strings.writeTo(props.name)}
          tabIndex={props.isActive ? 0 : -1}
          onClick={() => props.actions.openDirect(row.sender)}
        >
          <bdi>{props.name}</bdi>
          <BotBadge user={sender} />
          {sender?.kind === 'guest' && <span className="bot-mark">{strings.guestBadge}</span>}
        </button>
      )}
      {row.content?.forwardOf !== undefined && (
        <div className="forwarded">
          <Icon name="forward" size={14} />
          <bdi className="clip">{author ? strings.forwardedFrom(author) : strings.forwarded}</bdi>
        </div>
      )}
      {row.quote !== undefined && !row.deleted && (
        <ReplyQuote
          quote={row.quote}
          hue={props.quotedHue}
          isActive={props.isActive}
          open={props.actions.jumpToQuoted}
        />
      )}
    </>
  );
}

interface MetaProps {
  readonly actions: RowActions;
  readonly row: MessageRow;
  readonly time: string;
  readonly isPlaintext: boolean;
  readonly tick: SendState['is'] | undefined;
}

function Meta({ row, actions, time, isPlaintext, tick }: MetaProps): ReactNode {
  return (
    <span className="meta" dir="ltr">
      <MessageSlot
        name="SavedMark"
        conversationId={actions.conversationId}
        sequence={row.sequence}
      />
      {row.edited && !row.deleted && <span className="edited">{strings.edited}</span>}
      {isDisappearing(row) && (
        <span className="vanishes" title={strings.vanishes}>
          <Icon name="hourglass" size={12} />
        </span>
      )}
      {isPlaintext && (
        <span title={strings.plaintextMessage}>
          <Icon name="unlocked" size={12} />
        </span>
      )}
      <span className="at">{time}</span>
      {tick !== undefined && <Tick is={tick} />}
    </span>
  );
}

function isDisappearing({ content }: MessageRow): boolean {
  return (content?.expireAfterMs ?? 0) > 0;
}

function hueProp(hue: number | undefined): { readonly hue?: number } {
  return hue === undefined ? {} : { hue };
}

/** A poll shows its own votes. */
function getChips({ reactions, content }: MessageRow): MessageRow['reactions'] {
  return reactions.filter(({ emoji }) => findVotedOption(content?.poll, emoji) < 0);
}

const useCards = lazyModule(
  async () => (await Promise.all([import('./message-cards.tsx'), loadRareStrings()]))[0],
);

function MessageBody({ row, isActive }: { row: MessageRow; isActive: boolean }): ReactNode {
  const cards = useCards((row.content?.poll ?? row.content?.custom) !== undefined);
  if (row.deleted) return <span className="gone">{strings.messageDeleted}</span>;
  const card = cards?.renderCard(row, isActive);
  if (card) return card;
  const { text, attachments = [] } = row.content ?? {};
  if (!text?.body && attachments.length > 0) return null;
  return (
    <span
      className={isBigEmoji(row) ? 'text emoji' : 'text'}
      data-names-only={/^(?::[\w-]+:\s*){1,3}$/.test(text?.body ?? '') || undefined}
    >
      {text === undefined ? getRowText(row) : <FormattedText text={text} isActive={isActive} />}
    </span>
  );
}

function isBigEmoji(row: MessageRow): boolean {
  return !row.deleted && isOnlyEmoji(getRowText(row));
}

interface ReplyQuoteProps {
  readonly quote: Quote;
  readonly hue: number | undefined;
  readonly isActive: boolean;
  readonly open: (sequence: number) => void;
}

function ReplyQuote({ quote, isActive, open, ...props }: ReplyQuoteProps): ReactNode {
  const me = useClient().me.get().userId;
  const name = useDistinctName(quote.sender);
  const hue = props.hue ?? (quote.sender === undefined ? 0 : deriveFlag(quote.sender).hue);
  return (
    <button
      type="button"
      className="quoted"
      style={{ '--hue': `var(--dye-${hue})` } as CSSProperties}
      tabIndex={isActive ? 0 : -1}
      onClick={() => open(quote.sequence)}
    >
      <b>{quote.sender === me ? strings.youName : name || '…'}</b>
      <span className="clip" dir="auto">
        <QuoteText quote={quote} />
      </span>
    </button>
  );
}

interface ReactionsProps {
  readonly row: MessageRow;
  readonly isActive: boolean;
  readonly react: RowActions['react'];
}

/** Clicking a reaction toggles it for this user. The message's menu shows who reacted. */
function Reactions({ row, isActive, react }: ReactionsProps): ReactNode {
  const isReadOnly = useIsReadOnly();
  const isOffered = useHasFeature()('reactions');
  return (
    <div className="reactions" role="group" aria-label={strings.reactions}>
      {getChips(row).map(({ emoji, count = 1, me = false }) => (
        <button
          type="button"
          key={emoji}
          data-reaction={emoji}
          aria-pressed={me}
          aria-label={`${emoji} ${count}`}
          tabIndex={isActive ? 0 : -1}
          disabled={isReadOnly || !isOffered}
          onClick={() => react(row.key, emoji, !me)}
        >
          <EmojiText text={emoji} />
          {count > 1 && <span>{count}</span>}
        </button>
      ))}
    </div>
  );
}

/** Shows the error and the available actions below the row. */
function FailureNotice({ failure }: { failure: Failure }): ReactNode {
  const isReadOnly = useIsReadOnly();
  return (
    <p className="failed">
      <span>{failure.text}</span>
      {!isReadOnly && failure.retryable && (
        <button type="button" className="link-button" onClick={() => failure.ref.retry()}>
          {failure.isSend ? strings.sendAgain : strings.retry}
        </button>
      )}
      {!isReadOnly && (
        <button type="button" className="link-button" onClick={() => failure.ref.cancel()}>
          {failure.isSend ? strings.remove : strings.discard}
        </button>
      )}
    </p>
  );
}

function getRowClass({ row, run, isGroup }: MessageProps, isFresh: boolean): string {
  const names = {
    row: true,
    mine: row.mine,
    theirs: !row.mine,
    'in-group': isGroup && !row.mine,
    first: run.first,
    last: run.last,
    reacted: getChips(row).length > 0,
    fresh: isFresh,
    bare: isBigEmoji(row) && row.quote === undefined,
  };
  return Object.entries(names)
    .flatMap(([name, isSo]) => (isSo ? [name] : []))
    .join(' ');
}
