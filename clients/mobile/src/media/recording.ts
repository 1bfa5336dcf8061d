/** Records one voice message as AAC, which browsers and both platforms play. */
import { computeWaveform } from '@parley/sdk/internal';
import type { LocalFile } from '@parley/sdk/react-native';
import { AudioModule, type AudioRecorder, RecordingPresets } from 'expo-audio';
import { Platform } from 'react-native';
import { setAudioMode } from './sound.ts';

const OPTIONS = {
  ...RecordingPresets.HIGH_QUALITY,
  numberOfChannels: 1,
  bitRate: 64_000,
  isMeteringEnabled: true,
  web: { mimeType: 'audio/mp4' },
};
const DURATION_MS_MAX = 3_600_000;

export class Recording {
  /** From 0 to 1. */
  readonly levels: number[] = [];
  durationMs = 0;
  readonly #recorder: AudioRecorder;
  #stopping: Promise<LocalFile> | undefined;

  /** `useAudioRecorder` would discard the recording when the screen closes. */
  constructor() {
    const web = AudioModule as { AudioRecorderWeb?: typeof AudioModule.AudioRecorder };
    const Recorder = web.AudioRecorderWeb ?? AudioModule.AudioRecorder;
    const platform = Platform.select<object>({ ios: OPTIONS.ios, android: OPTIONS.android });
    this.#recorder = new Recorder({ ...OPTIONS, ...platform });
  }

  async start(): Promise<void> {
    try {
      await setAudioMode(true);
      await this.#recorder.prepareToRecordAsync(OPTIONS);
      this.#recorder.record();
    } catch (error) {
      await this.#release();
      throw error;
    }
  }

  /** Returns false if the recording should end, as when iOS has paused it for a call. */
  sample(): boolean {
    if (this.#stopping !== undefined) return true;
    const { isRecording, durationMillis, metering = -160 } = this.#recorder.getStatus();
    this.durationMs = Math.max(this.durationMs, Math.round(durationMillis));
    this.levels.push(Math.min(1, 10 ** (metering / 20)));
    return isRecording && durationMillis < DURATION_MS_MAX;
  }

  /** The caller deletes the file. */
  stop(): Promise<LocalFile> {
    this.sample();
    return (this.#stopping ??= this.#stop());
  }

  async #stop(): Promise<LocalFile> {
    try {
      await this.#recorder.stop();
      const { durationMs, levels } = this;
      const uri = this.#recorder.uri ?? '';
      return { uri, mimeType: 'audio/mp4', durationMs, waveform: computeWaveform(levels) };
    } finally {
      await this.#release();
    }
  }

  async #release(): Promise<void> {
    this.#recorder.release();
    await setAudioMode(false).catch(() => undefined);
  }
}
