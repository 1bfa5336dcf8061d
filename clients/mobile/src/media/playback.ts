/** Plays one audio file at a time. A native player exists only while it has the sound. */
import { useIsFocused } from '@react-navigation/native';
import { type AudioPlayer, type AudioStatus, createAudioPlayer } from 'expo-audio';
import { createContext, useEffect, useRef, useState } from 'react';
import { AppState } from 'react-native';
import { claimSound, setAudioMode, useScreenOn } from './sound.ts';

/** A list provides this, because its rows unmount as they scroll away. */
export const PlaybackContext = createContext<ReturnType<typeof usePlayback> | undefined>(undefined);

export function usePlayback() {
  const [source, setSource] = useState<string>();
  const [status, setStatus] = useState<AudioStatus>();
  const [speed, setSpeed] = useState(1);
  const player = useRef<AudioPlayer>(undefined);
  const cleanUp = useRef<() => void>(undefined);
  const stop = (): void => {
    cleanUp.current?.();
    cleanUp.current = player.current = undefined;
    setStatus(undefined);
  };
  const play = async (next: string, uri: string): Promise<void> => {
    if (AppState.currentState === 'background') return;
    const release = claimSound(stop);
    cleanUp.current = release;
    setStatus(undefined);
    setSource(next);
    await setAudioMode(false);
    if (cleanUp.current !== release) return;
    const created = (player.current = createAudioPlayer(uri, { updateInterval: 200 }));
    const subscription = created.addListener('playbackStatusUpdate', (update) => {
      if (update.didJustFinish || update.error) stop();
      if (!update.didJustFinish) setStatus(update);
    });
    cleanUp.current = () => {
      release();
      subscription.remove();
      created.pause();
      created.remove();
      created.release();
    };
    created.setPlaybackRate(speed);
    created.play();
  };
  const cycleSpeed = (): void => {
    const next = speed === 2 ? 1 : speed + 0.5;
    setSpeed(next);
    player.current?.setPlaybackRate(next);
  };
  useScreenOn(status?.playing === true);
  const isFocused = useIsFocused();
  useEffect(() => {
    // iOS would resume a player that is only paused, even after the headphones were unplugged.
    const subscription = AppState.addEventListener('change', (state) => {
      if (state === 'background') stop();
    });
    return () => {
      subscription.remove();
      stop();
    };
  }, [isFocused]);
  return { source, status, speed, player, play, stop, cycleSpeed };
}
