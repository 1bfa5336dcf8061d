/** The current call: full screen, minimized to a bar above the chat, or the reason why it ended. */
import { type Call, type CallEnd, formatCallDuration } from '@parley/sdk/calls';
import { useClient, useInfo, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useEffectEvent, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useTitle } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { useToast } from '@parley/react/internal/ui/toasts.tsx';
import { CallBar } from './call-bar.tsx';
import { CallControls } from './call-controls.tsx';
import { CallDialog, CallSummary } from './call-dialog.tsx';
import { describeCallError } from './call-errors.ts';
import { PeerAudio, PeerTile, Video } from './call-tiles.tsx';
import { CornerCard } from './corner-card.tsx';
import { useRingtone } from './ringtone.ts';
import { RoundButton } from './round-button.tsx';

interface CallScreenProps {
  readonly call: Call;
  readonly isMinimized: boolean;
  readonly setMinimized: (isMinimized: boolean) => void;
  readonly onRetry: () => void;
  readonly onClose: () => void;
}

export function CallScreen(props: CallScreenProps): ReactNode {
  const { end } = useStore(props.call);
  return end ? <EndedCall {...props} end={end} /> : <RunningCall {...props} />;
}

function RunningCall({ call, isMinimized, setMinimized }: CallScreenProps): ReactNode {
  const { peers, isEncrypted } = useStore(call);
  const title = useTitle(useClient().conversation(call.conversationId));
  const status = useStatus(call);
  const [speakerId, setSpeakerId] = useState('');
  const [isBlocked, setBlocked] = useState(false);
  const text = strings.call;
  const minimize = (): void => setMinimized(true);
  return (
    <>
      {peers.map((peer) => (
        <PeerAudio
          key={peer.participantId}
          track={peer.tracks.audio}
          {...{ speakerId, setBlocked }}
        />
      ))}
      {isMinimized ? (
        <CallBar {...{ call, title, status }} onExpand={() => setMinimized(false)} />
      ) : (
        <CallDialog label={text.title} onClose={minimize}>
          <div className="call-head">
            <button
              type="button"
              className="icon-button"
              aria-label={text.minimize}
              onClick={minimize}
            >
              <Icon name="back" />
            </button>
            {peers.length > 0 && (
              <div>
                <h2 className="clip">
                  <bdi>{title}</bdi>
                </h2>
                <p>{status}</p>
              </div>
            )}
            {isEncrypted && (
              <p className="call-lock">
                <Icon name="lock" size={14} />
                {text.encrypted}
              </p>
            )}
          </div>
          <Stage call={call} status={status} />
          {isBlocked && (
            <button type="button" className="call-notice">
              {text.enableSound}
            </button>
          )}
          <CallControls {...{ call, speakerId, setSpeakerId }} />
        </CallDialog>
      )}
    </>
  );
}

function Stage({ call, status }: { call: Call; status: string }): ReactNode {
  const { peers, video, tracks } = useStore(call);
  return (
    <div className="call-stage" data-count={peers.length}>
      {peers.length === 0 && <CallSummary conversationId={call.conversationId} status={status} />}
      {peers.map((peer) => (
        <PeerTile key={peer.participantId} peer={peer} />
      ))}
      {video !== 'off' && (
        <div className="call-self">
          {video === 'camera' ? <Video track={tracks.video} /> : <p>{strings.call.sharing}</p>}
        </div>
      )}
    </div>
  );
}

/** Also plays the ringback tone. */
function useStatus(call: Call): string {
  const { phase, peers, isRinging, isMobileOnly } = useStore(call);
  const isDirect = useInfo(useClient().conversation(call.conversationId)).kind === 'direct';
  const hasConnected = peers.some(({ connection }) => connection !== 'connecting');
  const [seconds, setSeconds] = useState(0);
  useRingtone('outgoing', isRinging && !isMobileOnly);
  useEffect(() => {
    if (!hasConnected) return undefined;
    const startMs = performance.now();
    const timer = setInterval(
      () => setSeconds(Math.round((performance.now() - startMs) / 1000)),
      1000,
    );
    return () => {
      clearInterval(timer);
      setSeconds(0);
    };
  }, [hasConnected]);
  if (isRinging && isMobileOnly) return strings.call.mobileOnly(isDirect);
  if (phase === 'waiting') return isRinging ? strings.call.ringing : strings.call.waiting;
  return hasConnected ? formatCallDuration(seconds) : strings.call.connecting;
}

function EndedCall({
  call,
  end: { reason, error },
  isMinimized,
  onRetry,
  onClose,
}: CallScreenProps & { readonly end: CallEnd }): ReactNode {
  const toast = useToast();
  const isNormal = reason === 'ended' || reason === 'left';
  const closeQuietly = useEffectEvent(() => {
    toast(strings.call.ended);
    onClose();
  });
  useEffect(() => {
    if (isNormal) closeQuietly();
  }, [isNormal]);
  if (isNormal) return null;
  const content = (
    <>
      <CallSummary
        conversationId={call.conversationId}
        status={reason === 'error' ? describeCallError(error) : strings.call.ends[reason]}
        isUrgent={isMinimized}
      />
      <div className="call-controls">
        <RoundButton icon="close" label={strings.close} hasCaption onClick={onClose} />
        {error instanceof DOMException && (
          <RoundButton
            icon="phone"
            tone="accept"
            label={strings.tryAgain}
            hasCaption
            onClick={onRetry}
          />
        )}
      </div>
    </>
  );
  // A user who has minimized the call may be typing.
  return isMinimized ? (
    <CornerCard label={strings.call.ended} onClose={onClose}>
      {content}
    </CornerCard>
  ) : (
    <CallDialog label={strings.call.ended} isCompact onClose={onClose}>
      {content}
    </CallDialog>
  );
}
