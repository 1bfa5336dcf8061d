/** One conversation in the sidebar. */
import { type Info, notifyLevel } from '@parley/sdk';
import { useClient, usePerson, useStore } from '@parley/sdk/react';
import { memo, type ReactNode, useMemo } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon, type IconName } from '@parley/react/internal/ui/icons.tsx';
import { useHasCall } from '../calls/slots.tsx';
import { getAvailability, useUserPresence } from '@parley/sdk/internal';
import { useTitle } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { StatusEmoji } from '@parley/react/internal/people/status-emoji.tsx';
import { getHandle } from '@parley/react/internal/text/names.ts';
import { formatCount } from '../unread/counts.ts';

interface SidebarRowProps {
  readonly id: string;
  readonly count: number;
  readonly isUnread: boolean;
  readonly isSelected: boolean;
  readonly isActive: boolean;
  /** True if another conversation has the same name. */
  readonly isDoubtful: boolean;
  readonly onOpen: (id: string) => void;
}

export const SidebarRow = memo(function SidebarRow(props: SidebarRowProps): ReactNode {
  const { id, count, isUnread, isSelected } = props;
  const client = useClient();
  const conversation = useMemo(() => client.conversation(id), [client, id]);
  const info = useStore(conversation.info);
  const title = useTitle(conversation);
  const peer = usePerson(info.peer);
  const there = getAvailability(useUserPresence(peer?.disabled ? undefined : info.peer));
  // The open conversation shows its draft in the composer.
  const draft = useStore(isSelected ? undefined : conversation.draft);
  const isMuted = notifyLevel(info, Date.now()) !== 'all';
  const countsAll = (info.kind === 'direct' || info.memberUserIds !== undefined) && !isMuted;
  return (
    <button
      type="button"
      className="list-row side-row"
      data-conversation={id}
      data-unread={isUnread}
      data-muted={isMuted}
      aria-current={isSelected ? 'true' : undefined}
      tabIndex={props.isActive ? 0 : -1}
      onClick={() => props.onOpen(id)}
    >
      <RowIcon info={info} title={title} status={there} />
      <span className="name">
        <bdi className="clip">
          {title}
          {props.isDoubtful && ` ${getHandle(peer)}`}
        </bdi>
        <StatusEmoji userId={info.peer} />
        {peer?.disabled && <small>{strings.disabledBadge}</small>}
      </span>
      <span className="sr-only">
        {[there && strings.there[there], isMuted && strings.muted, isUnread && strings.unread]
          .filter(Boolean)
          .join(', ')}
      </span>
      {useHasCall(id) && <Mark icon="phone" label={strings.sidebar.inCall} />}
      {draft?.text && <Mark icon="write" label={strings.sidebar.draft} />}
      {count > 0 && (
        <span className="badge">
          {formatCount(count)}
          {!countsAll && <span className="sr-only"> {strings.calledYou}</span>}
        </span>
      )}
    </button>
  );
});

interface RowIconProps {
  readonly info: Info;
  readonly title: string;
  readonly status: string | undefined;
}

function RowIcon({ info, title, status }: RowIconProps): ReactNode {
  if (info.kind === 'direct')
    return <FlagAvatar id={info.peer ?? info.id} name={title} status={status} />;
  if (!info.memberUserIds) return <Icon name={info.channel ? 'hash' : 'lock'} size={17} />;
  if (!info.groupDm) return <FlagAvatar id={info.id} name={title} group />;
  return (
    <span className="flag side-group" aria-hidden="true">
      <b>{info.memberCount - 1}</b>
    </span>
  );
}

function Mark({ icon, label }: { readonly icon: IconName; readonly label: string }): ReactNode {
  return (
    <span role="img" title={label} aria-label={label} data-mark={icon}>
      <Icon name={icon} size={16} />
    </span>
  );
}
