import { writeFileSync } from 'node:fs';
import { Platform } from 'react-native';
import { VOICE } from '../../../../tests/browser/mobile/phone-media.ts';
import { listen } from '../device.ts';
import { canPlay, media, SharedObject, writeTemporaryFile } from '../media-state.ts';
import { permission, requestPermission } from '../permissions.ts';

export const RecordingPresets = {
  HIGH_QUALITY: {
    extension: '.m4a',
    sampleRate: 44_100,
    numberOfChannels: 2,
    bitRate: 128_000,
    android: { outputFormat: 'mpeg4', audioEncoder: 'aac' },
    ios: { outputFormat: 'aac ', audioQuality: 0x7f },
  },
};

let allowsRecording = false;
let isEnabled = true;

export const requestRecordingPermissionsAsync = () => requestPermission('microphone');

export async function setAudioModeAsync(mode: { allowsRecording?: boolean }): Promise<void> {
  allowsRecording = mode.allowsRecording ?? false;
}

export async function setIsAudioActiveAsync(isActive: boolean): Promise<void> {
  isEnabled = media().isSessionActive = isActive;
  if (!isActive) for (const player of media().players) player.playing = false;
}

class AudioRecorder extends SharedObject {
  uri: string | null = null;
  #isRecording = false;

  async prepareToRecordAsync({ extension }: { extension: string }): Promise<void> {
    if (permission('microphone').status !== 'granted') throw new Error('No recording permission');
    media().isSessionActive = true;
    const folder = Platform.OS === 'ios' ? 'Caches/ExpoAudio' : 'Caches/Audio';
    this.uri = writeTemporaryFile(folder, extension, new Uint8Array());
  }

  record(): void {
    if (Platform.OS === 'ios' && !allowsRecording) throw new Error('Recording not allowed on iOS');
    this.#isRecording = this.uri !== null;
  }

  getStatus() {
    this.assertUsable();
    const { isInCall, recordedMs } = media();
    const durationMillis = this.#isRecording ? recordedMs : 0;
    return { isRecording: this.#isRecording && !isInCall, durationMillis, metering: -20 };
  }

  /** The file is playable only after this call. Only Android returns a status, which has no `url` after a failure. */
  async stop(): Promise<{ url?: string | null } | undefined> {
    this.assertUsable();
    const isAndroid = Platform.OS === 'android';
    const fails = isAndroid && media().encoderFails;
    if (this.#isRecording && this.uri !== null && !fails) writeFileSync(new URL(this.uri), VOICE);
    this.#isRecording = false;
    if (!isAndroid) return undefined;
    return fails ? {} : { url: this.uri };
  }
}

export const AudioModule = { AudioRecorder };

class AudioPlayer extends SharedObject {
  readonly uri: string;
  playing = false;
  #currentTime = 0;
  readonly #lifecycle: { remove(): void };

  constructor(uri: string) {
    super();
    this.uri = uri;
    media().players.push(this);
    // The module pauses its players in the background, and resumes them afterward.
    let wasPlaying = false;
    this.#lifecycle = listen('AppState.change', (state) => {
      if (state === 'background') [wasPlaying, this.playing] = [this.playing, false];
      else if (state === 'active' && wasPlaying) [wasPlaying, this.playing] = [false, true];
    });
  }

  play(): void {
    if (!isEnabled) return;
    this.playing = canPlay(this.uri, Platform.OS);
    this.#report(this.playing ? null : 'Cannot Open');
  }

  pause(): void {
    this.playing = false;
    this.#report();
  }

  async seekTo(seconds: number): Promise<void> {
    this.#currentTime = seconds;
    this.#report();
  }

  setPlaybackRate(): void {
    this.assertUsable();
  }

  remove(): void {
    this.assertUsable();
    this.#lifecycle.remove();
  }

  #report(error: string | null = null): void {
    this.assertUsable();
    const { playing } = this;
    const status = { playing, currentTime: this.#currentTime, didJustFinish: false, error };
    setTimeout(() => this.emit('playbackStatusUpdate', status));
  }
}

export const createAudioPlayer = (uri: string) => new AudioPlayer(uri);
