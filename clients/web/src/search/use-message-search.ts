/** Resolves the names in a search's filters to IDs and runs the search. */
import { type Found, type FoundStore, listChannels, matchesName } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { useCallback, useEffect, useMemo, useState } from 'react';
import { useEncryption } from '@parley/react/internal/encryption/use-encryption.ts';
import { useLiveRequest } from '@parley/react/internal/channels/live-request.tsx';
import { strings } from '../i18n/strings.ts';
import { parseSearch } from './search-filters.ts';
import { useConversationSearch, useUserSearch } from '@parley/sdk/internal';

export interface MessageSearch {
  readonly search: FoundStore | undefined;
  readonly found: Found | undefined;
  /** Explains why the results are missing or incomplete. */
  readonly status: string | undefined;
}

interface ResolvedName {
  readonly id?: string;
  readonly status?: string;
}

const DEBOUNCE_MS = 300;

export function useMessageSearch(input: string, conversationId?: string): MessageSearch {
  const client = useClient();
  const features = useStore(client.features);
  const isOffered = useEncryption().phase === 'ready' || features?.has('search') === true;
  const settled = useDebounced(input.trim());
  const parsed = useMemo(() => parseSearch(settled), [settled]);
  const sender = useSender(parsed.from);
  const place = useNamedConversation(parsed.in);
  useEffect(() => client.encrypted?.prepareSearch(), [client]);
  const validate = (): string | undefined => {
    if (!isOffered) return strings.searchUnavailable;
    if (settled === '') return strings.searchHelp;
    if (parsed.error) return strings.searchErrors[parsed.error];
    if (parsed.in && conversationId) return strings.searchErrors.scoped;
    return sender.status ?? place.status;
  };
  const problem = validate();
  const within = conversationId ?? place.id ?? '';
  const from = sender.id ?? '';
  const search = useMemo(
    () =>
      problem === undefined
        ? client.search({ ...parsed, in: within, from, includeChannels: true })
        : undefined,
    [client, problem, parsed, within, from],
  );
  const found = useStore(search);
  if (settled !== input.trim() || found?.state === 'searching')
    return { search, found, status: strings.looking };
  if (found?.state === 'failed') return { search, found, status: strings.searchFailed };
  return { search, found, status: found?.incomplete ? strings.searchIncomplete : problem };
}

function useSender(name = ''): ResolvedName {
  const me = useStore(useClient().me);
  const lower = name.toLowerCase();
  const isMe = lower === 'me' || lower === me.username;
  const { users, state } = useUserSearch(isMe ? '' : name, 'everyone');
  if (name === '') return {};
  if (isMe) return { id: me.userId };
  if (state === 'failed') return { status: strings.cannotLookUp };
  if (state !== 'found') return { status: strings.looking };
  const user = users.length === 1 ? users[0] : users.find((each) => each.username === lower);
  if (user !== undefined) return { id: user.userId };
  return {
    status: users.length === 0 ? strings.unknownSender(name) : strings.ambiguousSender(name),
  };
}

/** The user's own chats take precedence over the channels that they have not joined. */
function useNamedConversation(name = ''): ResolvedName {
  const client = useClient();
  const rows = useConversationSearch(name);
  const isExact = (chat: { name: string }): boolean =>
    chat.name.toLowerCase() === name.toLowerCase();
  const query = rows.some(isExact) ? '' : name;
  const load = useCallback(async () => {
    if (query === '') return undefined;
    // Guests and application users have no directory.
    const page = await listChannels(client, { query, includeArchived: true }).catch(
      () => undefined,
    );
    return { query, channels: page?.channels ?? [] };
  }, [client, query]);
  const { value, isOnline } = useLiveRequest(load);
  if (name === '') return {};
  const listed = value?.query === query ? value.channels : undefined;
  if (query !== '' && isOnline && listed === undefined) return { status: strings.looking };
  // The directory also matches topics.
  const others = (listed ?? [])
    .filter((channel) => !channel.joined && matchesName(name, channel.name))
    .map((channel) => ({ id: channel.conversationId, name: channel.name }));
  const all = [...rows, ...others];
  const [first, second] = all.some(isExact) ? all.filter(isExact) : all;
  if (first === undefined) return { status: strings.unknownChat(name) };
  return second === undefined ? { id: first.id } : { status: strings.ambiguousChat(name) };
}

/** Updates the text only after a short pause in typing. */
function useDebounced(text: string): string {
  const [settled, setSettled] = useState('');
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), DEBOUNCE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return text === '' ? '' : settled;
}
