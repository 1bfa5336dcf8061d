/** Lets one player or recorder run at a time. */
import { setAudioModeAsync } from 'expo-audio';

let current: (() => void) | undefined;

/** Stops the previous owner. Call the result when `stop` is no longer valid. */
export function claimSound(stop: () => void): () => void {
  current?.();
  current = stop;
  return () => {
    if (current === stop) current = undefined;
  };
}

/** By default, the iOS silent switch mutes voice messages, and other apps' music keeps playing. */
export function setAudioMode(allowsRecording: boolean): Promise<void> {
  return setAudioModeAsync({
    allowsRecording,
    playsInSilentMode: true,
    interruptionMode: 'doNotMix',
  });
}
