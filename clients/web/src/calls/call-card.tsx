/** A call's start or end in the timeline. */
import type { MessageRow } from '@parley/sdk';
import { formatCallDuration, parseCallMessage } from '@parley/sdk/calls';
import type { ReactNode } from 'react';
import { Icon } from '../art/icons.tsx';
import { strings } from '../i18n/strings.ts';
import './calls.css';

export function renderCallCard({ content = {}, mine }: MessageRow): ReactNode {
  const message = parseCallMessage(content);
  if (message === undefined) return undefined;
  const { event, video, seconds } = message;
  const text = strings.call;
  const label = {
    started: text.started(video),
    ended: `${text.ended} · ${formatCallDuration(seconds)}`,
    missed: mine ? text.unanswered(video) : text.missed(video),
    failed: text.failed,
    declined: mine ? text.declinedByPeer : text.declinedByYou,
  }[event];
  return (
    <span className="text call-card" data-missed={event === 'missed' && !mine}>
      <Icon name={video ? 'video' : 'phone'} size={18} />
      {label}
    </span>
  );
}
