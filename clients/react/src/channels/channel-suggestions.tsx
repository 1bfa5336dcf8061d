/** Suggests channels while a word that starts with `#` is typed. Mounted only while the draft contains a `#`. */
import { type Conversation, listChannels } from '@parley/sdk';
import { useClient, useConversations, useInfo } from '@parley/sdk/react';
import {
  type ReactNode,
  type RefObject,
  useCallback,
  useEffect,
  useId,
  useLayoutEffect,
  useState,
} from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { insertText } from '../ui/insert-text.ts';
import { strings } from '../i18n/strings.ts';
import { completesName, getKnownChannels } from '@parley/sdk/internal';
import { useLiveRequest } from './live-request.tsx';
import { isImeKey } from '../ui/ime.ts';

export interface ChannelSuggestionsProps {
  readonly conversation: Conversation;
  readonly field: RefObject<HTMLTextAreaElement | null>;
  readonly write: (text: string) => void;
}

const TYPED_NAME = /(?<![^\s(])#([^\s#]{0,100})$/u;
const SHOWN_MAX = 6;
const LOADED_MAX = 100;
const KNOWN_MAX = 2000;
const TYPING_PAUSE_MS = 100;

export function ChannelSuggestions({
  conversation,
  field,
  write,
}: ChannelSuggestionsProps): ReactNode {
  const listId = useId();
  const typed = findTypedName(field.current);
  const [cursor, setCursor] = useState({ typed, index: 0 });
  if (cursor.typed !== typed) setCursor({ typed, index: 0 });
  const matches = useMatches(conversation, typed);
  const active = Math.min(cursor.index, matches.length - 1);
  const select = (name: string): void => {
    const area = field.current;
    if (area !== null && typed !== undefined && findTypedName(area) === typed)
      write(insertText(area, `${name} `, area.selectionStart - typed.length));
  };
  useLayoutEffect(() => {
    const area = field.current;
    const [, name] = matches[active] ?? [];
    if (area === null || name === undefined) return undefined;
    const onKeyDown = (e: KeyboardEvent): void => {
      if (isImeKey(e) || e.shiftKey || findTypedName(area) !== typed) return;
      const step = { ArrowDown: 1, ArrowUp: matches.length - 1 }[e.key];
      if (step !== undefined) setCursor({ typed, index: (active + step) % matches.length });
      else if (e.key === 'Enter' || e.key === 'Tab') select(name);
      else if (e.key === 'Escape') setCursor({ typed, index: -1 });
      else return;
      e.preventDefault();
      e.stopPropagation();
    };
    area.addEventListener('keydown', onKeyDown);
    area.setAttribute('aria-controls', listId);
    area.setAttribute('aria-activedescendant', `${listId}-${active}`);
    return () => {
      area.removeEventListener('keydown', onKeyDown);
      area.removeAttribute('aria-controls');
      area.removeAttribute('aria-activedescendant');
    };
  });
  if (active < 0) return null;
  return (
    <div className="mentions" role="listbox" id={listId} aria-label={strings.views.channels}>
      {matches.map(([id, name], i) => (
        <div
          key={id}
          id={`${listId}-${i}`}
          role="option"
          aria-selected={i === active}
          className="person"
          onPointerDown={(e) => e.preventDefault()}
          onClick={() => select(name)}
        >
          <FlagAvatar id={id} name={name} size="small" group channel />
          <bdi className="name clip">{name}</bdi>
        </div>
      ))}
    </div>
  );
}

function findTypedName(area: HTMLTextAreaElement | null): string | undefined {
  return TYPED_NAME.exec(area?.value.slice(0, area.selectionStart) ?? '')?.[1];
}

/** Also records every channel that it sees, so that names typed in full become links. */
function useMatches(
  conversation: Conversation,
  typed: string | undefined,
): (readonly [id: string, name: string])[] {
  const client = useClient();
  const { id: typedIn, encrypted, onServer } = useInfo(conversation);
  // The text of a conversation that is or may become encrypted never leaves the device, not even as a query.
  const query = encrypted || !onServer ? '' : (typed ?? '');
  const load = useCallback(
    () => listChannels(client, { query, typedIn, pageSize: LOADED_MAX }),
    [client, query, typedIn],
  );
  const listed = useLiveRequest(load, query === '' ? 0 : TYPING_PAUSE_MS).value?.channels ?? [];
  const [{ rows }] = useConversations({ filter: 'all' }, LOADED_MAX);
  const names = new Map([
    ...rows.filter(({ channel }) => channel).map(({ id, name }) => [id, name] as const),
    ...listed.map(({ conversationId, name }) => [conversationId, name] as const),
  ]);
  useEffect(() => {
    const knownChannels = getKnownChannels(client);
    if (knownChannels.size > KNOWN_MAX) knownChannels.clear();
    for (const [id, name] of names) knownChannels.set(`#${name.toLowerCase()}`, id);
  });
  if (typed === undefined) return [];
  const prefix = typed.toLowerCase();
  const rank = (name: string): number => (name.toLowerCase() === prefix ? 0 : 1);
  return [...names]
    .filter(([, name]) => completesName(typed, name))
    .toSorted(([, a], [, b]) => rank(a) - rank(b))
    .slice(0, SHOWN_MAX);
}
