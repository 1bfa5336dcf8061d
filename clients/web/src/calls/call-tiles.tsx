/** The participants' video and audio. */
import type { CallPeer } from '@parley/sdk/calls';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useName } from '@parley/react/internal/names/use-title.ts';
import { strings } from '../i18n/strings.ts';

type Track = MediaStreamTrack | undefined;

export function PeerTile({ peer }: { peer: CallPeer }): ReactNode {
  const { userId, connection, failure, video } = peer;
  const name = useName(userId) || strings.someone;
  const isConnected = connection === 'connected';
  const text = strings.call;
  const progress = peer.isRelayOverdue ? text.relayOverdue : !isConnected && text[connection];
  return (
    <div className="call-tile" data-connection={connection} data-video={video}>
      {isConnected && video !== 'off' ? (
        <Video track={peer.tracks.video} />
      ) : (
        <FlagAvatar id={userId} name={name} size="big" />
      )}
      <p role="status">{failure ? text.ends[failure] : progress}</p>
      <span className="call-name">
        {peer.isMuted && (
          <span role="img" aria-label={text.muted} data-tone="off">
            <Icon name="mic" size={16} />
          </span>
        )}
        <bdi className="clip">{name}</bdi>
      </span>
    </div>
  );
}

/** Muted video may always autoplay. */
export function Video({ track }: { track: Track }): ReactNode {
  const element = useRef<HTMLVideoElement>(null);
  const [isPortrait, setPortrait] = useState(false);
  useEffect(() => {
    if (element.current && track) element.current.srcObject = new MediaStream([track]);
  }, [track]);
  return (
    <video
      ref={element}
      autoPlay
      muted
      playsInline
      aria-hidden="true"
      tabIndex={-1}
      data-portrait={isPortrait}
      onResize={({ currentTarget: video }) => setPortrait(video.videoHeight > video.videoWidth)}
    />
  );
}

interface PeerAudioProps {
  readonly track: Track;
  readonly speakerId: string;
  /** Reports that the browser blocks playback until the next click. */
  readonly setBlocked: (isBlocked: boolean) => void;
}

export function PeerAudio({ track, speakerId, setBlocked }: PeerAudioProps): ReactNode {
  const element = useRef<HTMLAudioElement>(null);
  useEffect(() => {
    const audio = element.current;
    if (!audio || !track) return undefined;
    const play = (): void =>
      void audio.play().then(
        () => setBlocked(false),
        (error: unknown) => setBlocked(error instanceof Error && error.name === 'NotAllowedError'),
      );
    audio.srcObject = new MediaStream([track]);
    play();
    addEventListener('click', play);
    return () => removeEventListener('click', play);
  }, [track, setBlocked]);
  useEffect(() => {
    // If the speaker is gone, the default one keeps playing.
    if (speakerId !== '') element.current?.setSinkId(speakerId).catch(() => undefined);
  }, [speakerId]);
  return <audio ref={element} />;
}
