/** Rings, and lets the user answer or decline. Ignoring the call silences it on this page only. */
import { isQuietTime } from '@parley/sdk';
import type { Calls, CallState } from '@parley/sdk/calls';
import { useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect } from 'react';
import { isPageAttended } from '@parley/react/internal/ui/attention.ts';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useName } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { useNotifications } from '../unread/current-notifications.ts';
import { readSound } from '../notifications/sounds.ts';
import { getNotificationIcon } from '../notifications/worker-state.ts';
import { getNotificationState } from '../status/notifications.ts';
import { closeNotifications, trackNotification } from '../status/shown-notifications.ts';
import { CallSummary } from './call-dialog.tsx';
import { CornerCard } from './corner-card.tsx';
import { useRingtone } from './ringtone.ts';
import { RoundButton } from './round-button.tsx';
import { useIsRingingTab } from './use-ringing-tab.ts';

interface IncomingCallProps {
  readonly calls: Calls;
  readonly call: CallState;
  readonly onDismiss: () => void;
}

export function IncomingCall({ calls, call, onDismiss }: IncomingCallProps): ReactNode {
  const { conversationId, callId, video = false } = call;
  const text = strings.call;
  const status = text.incomingFrom(useName(call.callerUserId) || strings.someone, video);
  useAlert(conversationId, status, useIsRingingTab(callId));
  const dismiss = (): void => {
    void closeNotifications(conversationId);
    onDismiss();
  };
  const answer = (hasVideo: boolean): void => {
    dismiss();
    calls.join(conversationId, { callId, video: hasVideo });
  };
  const decline = (): void => {
    dismiss();
    // If this fails, the caller sees an unanswered call.
    calls.decline(call).catch(() => undefined);
  };
  return (
    <CornerCard label={text.incoming} onClose={dismiss}>
      <CallSummary conversationId={conversationId} status={status} isUrgent hint={text.focusHint} />
      <div className="call-controls">
        <RoundButton icon="phone" tone="end" label={text.decline} hasCaption onClick={decline} />
        {video && (
          <RoundButton
            icon="phone"
            label={text.audioOnly}
            hasCaption
            onClick={() => answer(false)}
          />
        )}
        <RoundButton
          icon={video ? 'video' : 'phone'}
          tone="accept"
          label={text.answer}
          hasCaption
          onClick={() => answer(video)}
        />
      </div>
      <button
        type="button"
        className="icon-button"
        aria-label={text.ignore}
        title={text.ignore}
        onClick={dismiss}
      >
        <Icon name="close" />
      </button>
    </CornerCard>
  );
}

function useAlert(tag: string, title: string, isRingingTab: boolean): void {
  const settings = useStore(useNotifications()?.settings);
  const isAllowed =
    isRingingTab &&
    settings !== undefined &&
    settings.level !== 'none' &&
    Date.now() >= settings.snoozeUntilMs &&
    !isQuietTime(settings, Date.now());
  useRingtone('incoming', isAllowed && readSound() !== 'off');
  useEffect(() => {
    if (!isAllowed || isPageAttended() || getNotificationState() !== 'on') return undefined;
    try {
      const notification = new Notification(title, { tag, icon: getNotificationIcon() });
      trackNotification(notification);
      notification.onclick = () => window.focus();
      return () => notification.close();
    } catch {
      // Mobile browsers show only the push notification.
      return undefined;
    }
  }, [isAllowed, tag, title]);
}
