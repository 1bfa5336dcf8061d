/** The Channels tab, in which users browse, search and create channels. */
import { type Channel, listChannels } from '@parley/sdk';
import { useClient, useInfo } from '@parley/sdk/react';
import { type ReactNode, useCallback, useMemo, useState } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { openConversation, useRoute } from '../navigation/route.ts';
import { strings } from '../i18n/strings.ts';
import { NewChannel } from './new-channel.tsx';
import { useRestrictions } from '@parley/sdk/internal';
import { RequestStatus, useLiveRequest } from '@parley/react/internal/channels/live-request.tsx';
import '../styles/pages.css';

const TYPING_PAUSE_MS = 150;

export function ChannelDirectory(): ReactNode {
  const [query, setQuery] = useState('');
  const [includeArchived, setIncludeArchived] = useState(false);
  const [isCreating, setCreating] = useState(false);
  const [created, setCreated] = useState('');
  const canCreate = !useRestrictions(true).denied?.includes('create_channels');
  const onCreated = (id: string): void => {
    setCreating(false);
    setCreated(id);
    setQuery('');
    openConversation(id);
  };
  return (
    <>
      <div className="channel-tools">
        <input
          className="input"
          type="search"
          dir="auto"
          maxLength={100}
          aria-label={strings.searchChannels}
          placeholder={strings.searchChannels}
          value={query}
          onChange={(e) => setQuery(e.target.value)}
        />
        <label>
          <input
            type="checkbox"
            checked={includeArchived}
            onChange={(e) => setIncludeArchived(e.target.checked)}
          />
          {strings.showArchivedChannels}
        </label>
        {canCreate && (
          <button type="button" className="button small" onClick={() => setCreating(true)}>
            <Icon name="plus" size={16} />
            {strings.newChannel}
          </button>
        )}
      </div>
      <DirectoryPage key={created} query={query} includeArchived={includeArchived} pageToken="" />
      {isCreating && (
        <NewChannel name={query} onCreated={onCreated} onClose={() => setCreating(false)} />
      )}
    </>
  );
}

interface PageProps {
  readonly query: string;
  readonly includeArchived: boolean;
  readonly pageToken: string;
}

function DirectoryPage({ query, includeArchived, pageToken }: PageProps): ReactNode {
  const client = useClient();
  const load = useCallback(
    () => listChannels(client, { query, includeArchived, pageToken }),
    [client, query, includeArchived, pageToken],
  );
  const request = useLiveRequest(load, query === '' ? 0 : TYPING_PAUSE_MS);
  const { channels, nextPageToken, partial } = request.value ?? {};
  const [expanded, setExpanded] = useState('');
  return (
    <>
      <RequestStatus {...request} />
      {partial && pageToken === '' && (
        <p className="list-note" role="status">
          {strings.channelsPartial}
        </p>
      )}
      {channels?.length === 0 && !partial && pageToken === '' && (
        <p className="list-note" role="status">
          {query === '' ? strings.noChannels : strings.noChannelMatches}
        </p>
      )}
      <ul className="channel-list">
        {channels?.map((channel) => (
          <DirectoryRow key={channel.conversationId} listed={channel} />
        ))}
      </ul>
      {nextPageToken &&
        (nextPageToken === expanded ? (
          <DirectoryPage
            query={query}
            includeArchived={includeArchived}
            pageToken={nextPageToken}
          />
        ) : (
          <p className="list-note">
            <button
              type="button"
              className="link-button"
              onClick={() => setExpanded(nextPageToken)}
            >
              {strings.moreChannels}
            </button>
          </p>
        ))}
    </>
  );
}

interface DirectoryRowProps {
  readonly listed: Channel;
  readonly onOpen?: (id: string) => void;
}

export function DirectoryRow({ listed, onOpen = openConversation }: DirectoryRowProps): ReactNode {
  const client = useClient();
  const id = listed.conversationId;
  const isOpen = useRoute() === id;
  const info = useInfo(useMemo(() => client.conversation(id), [client, id]));
  // A member's copy is live, so it is newer than the listing.
  const isJoined = info.kind === 'group' && info.role !== undefined;
  if (isJoined && !info.channel) return null;
  const { name, topic, description, memberCount = 0 } = isJoined ? info : listed;
  const isArchived = isJoined ? info.archivedForAll : listed.archived;
  return (
    <li>
      <button
        type="button"
        className="list-row"
        aria-current={isOpen}
        data-found={id}
        onClick={() => onOpen(id)}
      >
        <FlagAvatar id={id} name={name} group channel />
        <span className="name">
          <span className="clip" dir="auto">
            {name}
          </span>
        </span>
        <span className="when">
          {isArchived ? strings.channelArchived : isJoined && strings.channelJoined}
        </span>
        <span className="preview clip" dir="auto">
          {[strings.people(memberCount), topic || description].filter(Boolean).join(' · ')}
        </span>
      </button>
    </li>
  );
}
