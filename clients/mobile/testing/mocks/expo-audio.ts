import { writeFileSync } from 'node:fs';
import { Platform } from 'react-native';
import { VOICE } from '../../../../tests/browser/mobile/phone-media.ts';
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

export const requestRecordingPermissionsAsync = () => requestPermission('microphone');

export async function setAudioModeAsync(mode: { allowsRecording?: boolean }): Promise<void> {
  allowsRecording = mode.allowsRecording ?? false;
}

class AudioRecorder extends SharedObject {
  uri: string | null = null;
  #isRecording = false;

  async prepareToRecordAsync({ extension }: { extension: string }): Promise<void> {
    if (permission('microphone').status !== 'granted') throw new Error('No recording permission');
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

  /** The file is playable only after this call. */
  async stop(): Promise<void> {
    this.assertUsable();
    if (this.#isRecording && this.uri !== null) writeFileSync(new URL(this.uri), VOICE);
    this.#isRecording = false;
  }
}

export const AudioModule = { AudioRecorder };

class AudioPlayer extends SharedObject {
  readonly uri: string;
  playing = false;
  #currentTime = 0;

  constructor(uri: string) {
    super();
    this.uri = uri;
    media().players.push(this);
  }

  play(): void {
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
  }

  #report(error: string | null = null): void {
    this.assertUsable();
    const { playing } = this;
    const status = { playing, currentTime: this.#currentTime, didJustFinish: false, error };
    setTimeout(() => this.emit('playbackStatusUpdate', status));
  }
}

export const createAudioPlayer = (uri: string) => new AudioPlayer(uri);
