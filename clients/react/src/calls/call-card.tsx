/** A call's start or end in the timeline. */
import type { MessageRow } from '@parley/sdk';
import { formatCallDuration, parseCallMessage } from '@parley/sdk/calls';
import { type ReactNode, useContext, useEffect } from 'react';
import { Icon } from '../ui/icons.tsx';
import { strings } from '../i18n/strings.ts';
import { CallContext } from './call-context.ts';

/** The call starts after its message, and a large channel's members must not all check at once. */
const CHECK_AFTER_MS = { min: 2_000, spread: 8_000 };

export function renderCallCard({ content = {}, mine }: MessageRow): ReactNode {
  const message = parseCallMessage(content);
  if (message === undefined) return undefined;
  const { event, video, seconds } = message;
  const text = strings.call;
  const label = {
    started: text.started(video),
    ended: seconds === 0 ? text.ended : `${text.ended} · ${formatCallDuration(seconds)}`,
    missed: mine ? text.unanswered(video) : text.missed(video),
    failed: text.failed,
    declined: mine ? text.declinedByPeer : text.declinedByYou,
  }[event];
  return (
    <span className="text call-card" data-missed={event === 'missed' && !mine}>
      <Icon name={video ? 'video' : 'phone'} size={18} />
      {label}
      {event === 'started' && <CallCheck />}
    </span>
  );
}

/** In a very large channel, the start message is the only sign of a call. */
function CallCheck(): null {
  const check = useContext(CallContext)?.check;
  useEffect(() => {
    const { min, spread } = CHECK_AFTER_MS;
    const timer = setTimeout(() => check?.(), min + Math.random() * spread);
    return () => clearTimeout(timer);
  }, [check]);
  return null;
}
