/** The strip under a conversation's header that shows who is in its call. */
import type { CallState } from '@parley/sdk/calls';
import { useMe } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { useName } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { getFirstName } from '@parley/react/internal/text/names.ts';

export function JoinBanner({ call, onJoin }: { call: CallState; onJoin: () => void }): ReactNode {
  const userIds = (call.participants ?? []).map(({ userId }) => userId);
  const isJoined = userIds.includes(useMe().userId);
  const [first = '', second = ''] = [useName(userIds[0]), useName(userIds[1])].map(
    (name) => getFirstName(name) || strings.someone,
  );
  const text = strings.call;
  return (
    <div className="call-banner">
      {userIds.map((userId) => (
        <ParticipantAvatar key={userId} userId={userId} />
      ))}
      <p className="clip" role="status">
        {isJoined ? text.joinedElsewhere : text.inCall(first, second, userIds.length)}
      </p>
      {!isJoined && (
        <button type="button" className="button primary small" onClick={onJoin}>
          {text.join}
        </button>
      )}
    </div>
  );
}

function ParticipantAvatar({ userId }: { userId: string }): ReactNode {
  return <FlagAvatar id={userId} name={getFirstName(useName(userId))} size="small" />;
}
