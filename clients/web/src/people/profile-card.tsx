/** A user's profile, next to the name that opened it. On a phone, it is a sheet at the bottom of the screen. */
import type { User } from '@parley/sdk';
import { useClient, useMe, usePerson, useStore } from '@parley/sdk/react';
import {
  type ReactNode,
  type RefObject,
  useContext,
  useEffect,
  useLayoutEffect,
  useRef,
  useState,
} from 'react';
import { BotBadge } from '@parley/react/internal/art/bot-badge.tsx';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { CallContext } from '@parley/react/internal/calls/call-context.ts';
import { openConversation } from '../navigation/route.ts';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import {
  getAvailability,
  useHasFeature,
  useInvolvesGuest,
  useUserPresence,
} from '@parley/sdk/internal';
import { formatPresence } from '@parley/react/internal/chat/use-presence.ts';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { strings } from '../i18n/strings.ts';
import { getDisplayName, getHandle } from '@parley/react/internal/text/names.ts';
import { ProfileContext } from '@parley/react/internal/people/profile-button.tsx';
import { UserActions } from './user-actions.tsx';
import { formatLocalTime } from './profile-times.ts';
import { StatusSummary } from './status-summary.tsx';
import { getFormatLocale } from '@parley/react/internal/text/format-locale.ts';
import './people.css';

interface ProfileCardProps {
  readonly userId: string;
  readonly anchor: Element;
  readonly onClose: () => void;
}

const GAP_PX = 8;
const CLOCK_INTERVAL_MS = 5_000;

export function ProfileCard({ userId, anchor, onClose }: ProfileCardProps): ReactNode {
  const user = usePerson(userId);
  const isMe = useMe().userId === userId;
  const name = getDisplayName(user) || strings.someone;
  const presence = useUserPresence(userId);
  const availability = getAvailability(presence);
  const presenceText = formatPresence(presence, useTimes().formatShort);
  const body = useRef<HTMLDivElement>(null);
  usePlacement(body, anchor);
  return (
    <Sheet title={name} close={onClose}>
      <div className="sheet-body profile-card" ref={body}>
        <FlagAvatar id={userId} name={name} size="big" status={availability} />
        <div className="profile-who">
          {user?.title && <p dir="auto">{user.title}</p>}
          <p className="muted">
            {getHandle(user)}
            <BotBadge user={user} />
            {user?.kind === 'guest' && <span className="bot-mark">{strings.guestBadge}</span>}
          </p>
        </div>
        <ul className="profile-facts">
          {user && (user.statusText || user.statusEmoji) && (
            <li>
              <StatusSummary user={user} />
            </li>
          )}
          {presenceText && (
            <li className="profile-presence">
              <Icon name="person" size={18} />
              <span>{presenceText}</span>
            </li>
          )}
          {user?.timeZone && !user.timeZoneHidden && <LocalTime timeZone={user.timeZone} />}
        </ul>
        {isMe ? <OwnActions /> : user && <ContactActions user={user} onClose={onClose} />}
      </div>
    </Sheet>
  );
}

/** Places the dialog below the anchor, or above it if there is no room. The phone styles ignore the position. */
function usePlacement(body: RefObject<HTMLElement | null>, anchor: Element): void {
  useLayoutEffect(() => {
    const dialog = body.current?.closest('dialog');
    if (!dialog) return undefined;
    const from = anchor.getBoundingClientRect();
    const place = (): void => {
      const { offsetWidth: width, offsetHeight: height } = dialog;
      const fitsBelow = from.bottom + height + 2 * GAP_PX <= innerHeight;
      const top = fitsBelow ? from.bottom + GAP_PX : from.top - height - GAP_PX;
      dialog.style.setProperty('--top', clamp(top, innerHeight - height));
      dialog.style.setProperty('--left', clamp(from.left, innerWidth - width));
    };
    // The card grows when presence arrives.
    const observer = new ResizeObserver(place);
    observer.observe(dialog);
    observer.observe(document.documentElement);
    return () => observer.disconnect();
  }, [body, anchor]);
}

function clamp(position: number, max: number): string {
  return `${Math.max(GAP_PX, Math.min(position, max - GAP_PX))}px`;
}

function LocalTime({ timeZone }: { readonly timeZone: string }): ReactNode {
  const [nowMs, setNowMs] = useState(Date.now);
  useEffect(() => {
    const timer = setInterval(() => setNowMs(Date.now()), CLOCK_INTERVAL_MS);
    return () => clearInterval(timer);
  }, []);
  const locale = getFormatLocale();
  const time = formatLocalTime(nowMs, timeZone, locale);
  return (
    time && (
      <li title={timeZone.replaceAll('_', ' ')}>
        <Icon name="clock" size={18} />
        {strings.profile.localTime(time)}
      </li>
    )
  );
}

function OwnActions(): ReactNode {
  const show = useContext(ProfileContext);
  if (!useHasFeature()('profiles')) return null;
  return (
    <div className="profile-actions">
      <button
        type="button"
        className="button primary"
        data-focus
        onClick={() => show({ is: 'status' })}
      >
        {strings.profile.setStatus}
      </button>
      <button type="button" className="button" onClick={() => show({ is: 'edit' })}>
        {strings.profile.edit}
      </button>
    </div>
  );
}

/** Guests have no DMs, and webhooks and deleted accounts read no messages. */
function ContactActions({ user, onClose }: { user: User; onClose: () => void }): ReactNode {
  const client = useClient();
  const calls = useContext(CallContext);
  const involvesGuest = useInvolvesGuest(user.userId);
  const isBlocked = useStore(client.people.contacts).get(user.userId) === 'blocked';
  if (user.kind === 'deleted' || user.kind === 'service') return null;
  // Other users find these actions in the details of their DM.
  if (involvesGuest) return <UserActions userId={user.userId} name={getDisplayName(user)} />;
  if (user.kind !== 'person' && user.kind !== 'bot') return null;
  const open = (): string => {
    const { id } = client.direct(user.userId);
    onClose();
    return id;
  };
  return (
    <div className="profile-actions">
      <button
        type="button"
        className="button primary"
        data-focus
        onClick={() => openConversation(open())}
      >
        <Icon name="chat" size={18} />
        {strings.profile.message}
      </button>
      {calls && user.kind === 'person' && !user.disabled && !isBlocked && (
        <button
          type="button"
          className="button"
          onClick={() => calls.request({ conversationId: open(), video: false })}
        >
          <Icon name="phone" size={18} />
          {strings.profile.call}
        </button>
      )}
    </div>
  );
}
