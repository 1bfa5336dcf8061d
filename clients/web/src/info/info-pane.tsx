/**
 * The conversation details pane. It shows either the other user, or the group with its members and the actions
 * available to the current user's role.
 */
import { type Conversation, type Member, type Role, refreshMe } from '@parley/sdk';
import { useClient, useMembers, useStore, useMe } from '@parley/sdk/react';
import { type ReactNode, useRef, useState, useEffect } from 'react';
import { BotBadge } from '@parley/react/internal/art/bot-badge.tsx';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/art/icons.tsx';
import { LockBadge } from '@parley/react/internal/art/lock-badge.tsx';
import { ChannelActions, ChannelSwitches } from '../channels/channel-actions.tsx';
import {
  getAvailability,
  PRESENCE_MEMBERS_MAX,
  useUserPresence,
} from '@parley/react/internal/chat/use-presence.ts';
import { useRetainFocus } from '@parley/react/internal/chat/use-retain-focus.ts';
import { useIsReadOnly, useTitle } from '@parley/react/internal/chat/use-title.ts';
import { EncryptionStatus } from '../encryption/encryption-status.tsx';
import { ReaderNames } from '@parley/react/internal/encryption/reader-names.tsx';
import { useEncryption } from '@parley/react/internal/encryption/use-encryption.ts';
import { useEncryptionSheet } from '@parley/react/internal/encryption/use-encryption-sheet.ts';
import { PhotoButton } from '../media/photo-button.tsx';
import { ProfileButton } from '@parley/react/internal/people/profile-button.tsx';
import { StatusEmoji } from '@parley/react/internal/people/status-emoji.tsx';
import { StatusSummary } from '../people/status-summary.tsx';
import { getHandle, getDisplayName } from '@parley/react/internal/text/names.ts';
import { getReason } from '@parley/react/internal/text/reason-text.ts';
import { strings } from '../i18n/strings.ts';
import { NotifyLevelField } from '../notifications/level-field.tsx';
import { AddMembers } from './add-members.tsx';
import { ClearHistory, GroupActions, LeaveGroup } from './group-actions.tsx';
import { GroupName } from './group-name.tsx';
import { RetentionField } from './retention-field.tsx';
import { type ActionRunner, MemberMenu } from './member-menu.tsx';
import { UserActions } from './user-actions.tsx';
import { MessageTimerField } from './message-timer-field.tsx';
import { canAddMembers, canManage, getActingRole } from '@parley/react/internal/info/roles.ts';
import { describeLimitOrReason } from '@parley/react/internal/text/limit-text.ts';

export interface InfoProps {
  readonly conversation: Conversation;
}

export function InfoBody({ conversation }: InfoProps): ReactNode {
  const info = useStore(conversation.info);
  const title = useTitle(conversation);
  const client = useClient();
  const peer = useStore(info.peer === undefined ? undefined : client.people.get(info.peer));
  const isGroup = info.kind === 'group';
  const body = useRef<HTMLDivElement>(null);
  useRetainFocus(body);
  const me = useMe();
  useEffect(() => {
    if (info.channel) refreshMe(client);
  }, [client, info.channel]);
  return (
    <div className="pane-body" ref={body} tabIndex={-1}>
      <div className="pane-who">
        <FlagAvatar
          id={isGroup ? info.id : (info.peer ?? info.id)}
          name={title}
          group={isGroup}
          channel={info.channel}
          size="big"
          picture={info.picture}
        />
        <h3>
          <bdi>{title}</bdi>
          <BotBadge user={peer} />
          {info.encrypted && <LockBadge />}
        </h3>
        {!isGroup && peer?.username !== undefined && <p className="muted">@{peer.username}</p>}
        {!isGroup && peer?.title && <p dir="auto">{peer.title}</p>}
        {!isGroup && (peer?.statusText || peer?.statusEmoji) && <StatusSummary user={peer} />}
        {isGroup && <p className="muted">{strings.people(info.memberCount)}</p>}
        {info.topic !== '' && <p dir="auto">{info.topic}</p>}
        {info.description !== '' && <p dir="auto">{info.description}</p>}
        {isGroup && !info.archivedForAll && <GroupName conversation={conversation} />}
        {isGroup &&
          !info.archivedForAll &&
          canManage(info, me) &&
          client.features.get()?.has('media') === true && (
            <PhotoButton
              hasPicture={info.picture !== undefined}
              onChange={(pictureMediaId) => conversation.update({ pictureMediaId })}
              note={info.encrypted ? strings.pictureIsSeen : undefined}
            />
          )}
        <QuickActions conversation={conversation} />
      </div>
      {isGroup && <MemberList conversation={conversation} />}
      <NotifyLevelField conversation={conversation} />
      {isGroup && <GroupActions conversation={conversation} />}
      {isGroup && <ChannelActions conversation={conversation} />}
      {info.channel && !info.archivedForAll && !info.closed && (
        <ChannelSwitches conversation={conversation} />
      )}
      <MessageTimerField conversation={conversation} />
      <RetentionField conversation={conversation} />
      <EncryptionStatus conversation={conversation} />
      {info.peer !== undefined && info.peer !== client.me.get().userId && (
        <UserActions userId={info.peer} name={title} />
      )}
      <ClearHistory conversation={conversation} />
      {isGroup &&
        info.role !== undefined &&
        (info.onServer || info.failed === 'MESSAGE_REFUSED') && (
          <LeaveGroup conversation={conversation} />
        )}
    </div>
  );
}

/** The most common conversation actions. The rest are in the conversation's menu. */
function QuickActions({ conversation }: { conversation: Conversation }): ReactNode {
  const { notify, muteUntilMs, pinned, archived } = useStore(conversation.info);
  const isReadOnly = useIsReadOnly();
  const isMuted = muteUntilMs === 0 ? notify !== 'all' : muteUntilMs > Date.now();
  const acts = [
    {
      icon: isMuted ? 'sound' : 'muted',
      label: isMuted ? strings.unmute : strings.mute,
      run: () => conversation.notify(isMuted ? 'all' : 'mentions'),
    },
    {
      icon: 'pin',
      label: pinned ? strings.unpin : strings.pin,
      run: () => conversation.arrange({ pinned: !pinned }),
    },
    {
      icon: 'archive',
      label: archived ? strings.unarchive : strings.archive,
      run: () => conversation.arrange({ archived: !archived }),
    },
  ] as const;
  return (
    <div className="acts">
      {acts.map(({ icon, label, run }) => (
        <button type="button" key={icon} disabled={isReadOnly} onClick={run}>
          <Icon name={icon} />
          {label}
        </button>
      ))}
    </div>
  );
}

/** A longer list would bury the settings below it. */
const MEMBERS_SHOWN = 6;

function MemberList({ conversation }: InfoProps): ReactNode {
  const info = useStore(conversation.info);
  const members = useMembers(conversation);
  const { phase } = useEncryption();
  const [problem, setProblem] = useState<string | undefined>(undefined);
  const me = useMe();
  const [isAdding, setAdding] = useState(false);
  const [showsAll, setShowsAll] = useState(false);
  const shown = sortMembers(members.items).slice(0, showsAll ? undefined : MEMBERS_SHOWN);
  const act: ActionRunner = async (run) => {
    setProblem(undefined);
    try {
      await run();
    } catch (error) {
      const reason = getReason(error);
      setProblem(reason === 'BLOCKED' ? strings.bannedOrBlocked : describeLimitOrReason(error));
    }
  };
  return (
    <>
      <section className="section" aria-labelledby="members-title">
        <div className="section-head">
          <h3 id="members-title">{strings.peopleTitle}</h3>
          {canAddMembers(info, me) && info.onServer && (
            <button type="button" className="button small" onClick={() => setAdding(true)}>
              <Icon name="plus" size={16} />
              {strings.add}
            </button>
          )}
        </div>
        {problem !== undefined && (
          <p className="error" role="alert">
            {problem}
          </p>
        )}
        <ul className="card-list member-list">
          {shown.map((member) => (
            <MemberItem
              key={member.userId}
              conversation={conversation}
              member={member}
              hasPresence={members.items.length - 1 <= PRESENCE_MEMBERS_MAX}
              myRole={getActingRole(info, me)}
              isEncrypted={info.encrypted && phase !== 'off'}
              runAction={act}
            />
          ))}
        </ul>
        {members.items.length > MEMBERS_SHOWN && (
          <button type="button" className="button small" onClick={() => setShowsAll(!showsAll)}>
            {showsAll ? strings.fewerMembers : strings.allMembers}
          </button>
        )}
        {info.groupDm && <p className="note">{strings.groupDmMembers}</p>}
        {members.former !== undefined && (
          <ReaderNames summary={strings.formerReaders} userIds={members.former} />
        )}
        {!members.complete && <p className="note">{strings.restNotLoaded}</p>}
      </section>
      {isAdding && (
        <AddMembers
          conversation={conversation}
          without={new Set(members.items.map((member) => member.userId))}
          runAction={act}
          onClose={() => setAdding(false)}
        />
      )}
    </>
  );
}

interface MemberItemProps {
  readonly conversation: Conversation;
  readonly member: Member;
  readonly hasPresence: boolean;
  readonly myRole: Role | undefined;
  readonly isEncrypted: boolean;
  readonly runAction: ActionRunner;
}

function MemberItem({ conversation, member, ...props }: MemberItemProps): ReactNode {
  const client = useClient();
  const user = useStore(client.people.get(member.userId));
  const name = getDisplayName(user);
  const me = client.me.get().userId;
  const role = member.role ?? 'member';
  const isMe = member.userId === me;
  const status = getAvailability(useUserPresence(props.hasPresence ? member.userId : undefined));
  const who = (
    <>
      <FlagAvatar id={member.userId} name={name} size="large" status={status} />
      <span className="stack">
        <span className="name clip">
          <bdi>{name || strings.someone}</bdi>
          <StatusEmoji userId={member.userId} />
          <BotBadge user={user} />
          {isMe && <span className="muted"> {strings.you}</span>}
        </span>
        {getHandle(user) !== '' && <span className="under clip">{getHandle(user)}</span>}
        {status !== undefined && <span className="sr-only">{strings.there[status]}</span>}
        {member.unlisted === true && <span className="under">{strings.unlistedReader}</span>}
      </span>
    </>
  );
  return (
    <li className="person" data-member={member.userId}>
      <ProfileButton className="who" userId={member.userId}>
        {who}
      </ProfileButton>
      {role !== 'member' && <span className="role">{strings.roles[role]}</span>}
      {props.isEncrypted && !isMe && <SafetyButton userId={member.userId} name={name} />}
      {isMe ? null : (
        <MemberMenu
          conversation={conversation}
          userId={member.userId}
          name={[name, getHandle(user)].join(' ').trim()}
          role={role}
          myRole={props.myRole}
          runAction={props.runAction}
        />
      )}
    </li>
  );
}

function SafetyButton({ userId, name }: { userId: string; name: string }): ReactNode {
  const show = useEncryptionSheet();
  return (
    <button
      type="button"
      className="icon-button"
      aria-label={strings.safetyNumberOf(name || strings.someone)}
      onClick={() => show({ safetyOf: userId })}
    >
      <Icon name="lock" size={18} />
    </button>
  );
}

const RANK: Readonly<Record<Role, number>> = { owner: 0, admin: 1, member: 2, guest: 3 };

function sortMembers(members: readonly Member[]): Member[] {
  const rank = (member: Member): number => RANK[member.role ?? 'member'];
  const joined = (member: Member): number => member.joinSequence ?? 0;
  return members.toSorted((a, b) => rank(a) - rank(b) || joined(a) - joined(b));
}
