/** Lets one player or recorder run at a time, and shares the sound with other apps. */
import { setAudioModeAsync, setIsAudioActiveAsync } from 'expo-audio';
import { activateKeepAwakeAsync, deactivateKeepAwake } from 'expo-keep-awake';
import { useEffect, useId } from 'react';
import { Platform } from 'react-native';

let current: { readonly stop: () => void; readonly kind: 'player' | 'recorder' } | undefined;
let isDeactivated = false;

/** Stops the previous owner. Call the result when `stop` is no longer valid. */
export function claimSound(stop: () => void, kind: 'player' | 'recorder' = 'player'): () => void {
  current?.stop();
  const claim = (current = { stop, kind });
  return () => {
    if (current === claim) current = undefined;
  };
}

/** Call this before each playback and recording. */
export async function setAudioMode(allowsRecording: boolean): Promise<void> {
  await applyMode(allowsRecording);
  if (!isDeactivated) return;
  isDeactivated = false;
  await setIsAudioActiveAsync(true);
}

/** On iOS, other apps' music resumes only after a deactivation, which would also pause this app's player. */
export async function endRecordingMode(): Promise<void> {
  await applyMode(false);
  if (Platform.OS !== 'ios' || current?.kind === 'player') return;
  isDeactivated = true;
  await setIsAudioActiveAsync(false);
}

/** Auto-lock would end a recording or a playback. */
export function useScreenOn(isOn: boolean): void {
  const tag = useId();
  useEffect(() => {
    if (!isOn) return undefined;
    activateKeepAwakeAsync(tag).catch(() => undefined);
    return () => void deactivateKeepAwake(tag).catch(() => undefined);
  }, [isOn, tag]);
}

/** By default, the iOS silent switch mutes voice messages, and other apps' music continues during playback. */
function applyMode(allowsRecording: boolean): Promise<void> {
  return setAudioModeAsync({
    allowsRecording,
    playsInSilentMode: true,
    interruptionMode: 'doNotMix',
  });
}
