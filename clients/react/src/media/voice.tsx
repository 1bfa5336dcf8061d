/** The voice message recorder, shown in place of the text field. */
import type { OutgoingFile } from '@parley/sdk';
import { computeWaveform } from '@parley/sdk/internal';
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { Icon } from '../ui/icons.tsx';
import { useBack } from '../ui/use-back.ts';
import { strings } from '../i18n/strings.ts';
import { formatDuration } from './file-kind.ts';

interface VoiceProps {
  readonly send: (file: OutgoingFile) => void;
  readonly onClose: () => void;
}

const TYPES = ['audio/mp4', 'audio/webm;codecs=opus', 'audio/ogg;codecs=opus'];
const SAMPLE_MS = 100;
/** The level meter shows this many of the latest samples. */
const METER_BARS = 120;

interface Recording {
  readonly recorder: MediaRecorder;
  readonly levels: number[];
  readonly chunks: Blob[];
  readonly beganMs: number;
  readonly end: () => void;
}

export function VoiceBar({ send, onClose }: VoiceProps): ReactNode {
  const recording = useRef<Recording | undefined>(undefined);
  const [lengthMs, setLengthMs] = useState(0);
  const [isRefused, setRefused] = useState(false);
  const [levels, setLevels] = useState<readonly number[]>([]);
  useBack(onClose);
  useEffect(() => {
    let isOver = false;
    startRecording().then(
      (begun) => {
        if (isOver) begun.end();
        else recording.current = begun;
      },
      () => !isOver && setRefused(true),
    );
    const timer = setInterval(() => {
      const { current } = recording;
      if (current === undefined) return;
      setLengthMs(performance.now() - current.beganMs);
      setLevels(current.levels.slice(-METER_BARS).toReversed());
    }, SAMPLE_MS);
    return () => {
      isOver = true;
      clearInterval(timer);
      recording.current?.end();
    };
  }, []);
  const finish = (): void => {
    const { current } = recording;
    if (current === undefined) return;
    const durationMs = Math.round(performance.now() - current.beganMs);
    // A second click replaces this handler, so the recording is sent once.
    current.recorder.onstop = () => {
      const type = current.recorder.mimeType.split(';')[0] ?? '';
      const blob = new Blob(current.chunks, { type });
      send({ blob, name: '', durationMs, waveform: computeWaveform(current.levels) });
      onClose();
    };
    current.recorder.stop();
  };
  return (
    <div className="composer-row voice">
      <button type="button" className="icon-button" aria-label={strings.cancel} onClick={onClose}>
        <Icon name="trash" />
      </button>
      {isRefused ? (
        <p className="grow" role="alert">
          {strings.noMicrophone}
        </p>
      ) : (
        <RecordingMeter lengthMs={lengthMs} levels={levels} />
      )}
      <button
        type="button"
        className="icon-button send"
        aria-label={strings.send}
        disabled={isRefused || lengthMs === 0}
        autoFocus
        onClick={finish}
      >
        <Icon name="send" />
      </button>
    </div>
  );
}

/** `levels` are between 0 and 1, newest first. */
function RecordingMeter(props: { lengthMs: number; levels: readonly number[] }): ReactNode {
  return (
    <div className="composer-field recording-meter">
      <p role="timer">{`${strings.recording} ${formatDuration(props.lengthMs)}`}</p>
      <span aria-hidden="true">
        {props.levels.map((level, age) => (
          <i key={age} style={{ height: `${Math.sqrt(level) * 100}%` }} />
        ))}
      </span>
    </div>
  );
}

/** Rejects if there is no microphone or the user denies access. */
async function startRecording(): Promise<Recording> {
  const stream = await navigator.mediaDevices.getUserMedia({ audio: true });
  const mimeType = TYPES.find((type) => MediaRecorder.isTypeSupported(type));
  const recorder = new MediaRecorder(stream, mimeType === undefined ? {} : { mimeType });
  const chunks: Blob[] = [];
  recorder.addEventListener('dataavailable', ({ data }) => chunks.push(data));
  const sound = new AudioContext();
  const analyser = sound.createAnalyser();
  sound.createMediaStreamSource(stream).connect(analyser);
  const samples = new Uint8Array(analyser.fftSize);
  const levels: number[] = [];
  const timer = setInterval(() => {
    analyser.getByteTimeDomainData(samples);
    levels.push(Math.max(...samples.map((sample) => Math.abs(sample - 128))) / 128);
  }, SAMPLE_MS);
  recorder.start();
  const end = (): void => {
    clearInterval(timer);
    for (const track of stream.getTracks()) track.stop();
    void sound.close().catch(() => undefined);
  };
  return { recorder, levels, chunks, beganMs: performance.now(), end };
}
