/** Records a voice message. An interrupted recording is staged, so the user can listen to it and send it later. */
import { ATTACHMENTS_MAX, formatDuration } from '@parley/sdk/internal';
import { useIsFocused } from '@react-navigation/native';
import { useEffect, useRef, useState } from 'react';
import { AppState, StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { IconButton, Label } from '../ui/controls.tsx';
import { toFileProblem } from './file-problems.ts';
import { requireMicrophone } from './pick-files.ts';
import { Recording } from './recording.ts';
import { claimSound, useScreenOn } from './sound.ts';
import type { StagedFiles } from './staged-files.ts';
import { deleteTemporaryFile } from './temporary-files.ts';
import { Waveform } from './voice-player.tsx';

type Outcome = 'discard' | 'keep' | 'send';

export interface Recorder {
  readonly isActive: boolean;
  readonly recording: Recording | undefined;
  /** The recording is staged, and the composer can send it. */
  readonly isReady: boolean;
  readonly start: () => void;
  readonly finish: (outcome: Outcome) => void;
  readonly close: () => void;
}

const SAMPLE_MS = 100;
/** Android cannot finish a file that has no audio yet. */
const DURATION_MS_MIN = 500;
const BARS = 32;

export function useRecorder(staged: StagedFiles): Recorder {
  const [recording, setRecording] = useState<Recording>();
  const [isReady, setReady] = useState(false);
  const [live] = useState(() => ({ isShown: true, isBusy: false, isClosed: false }));
  const isFocused = useIsFocused();
  useScreenOn(recording !== undefined);
  const report = (error: unknown): void =>
    staged.setProblem(toFileProblem(error, strings.recordingFailed));
  const run = (work: () => Promise<void>): void => {
    if (live.isBusy) return;
    live.isBusy = true;
    work()
      .catch(report)
      .finally(() => (live.isBusy = false));
  };
  const close = (): void => {
    setRecording(undefined);
    setReady(false);
  };
  const start = async (): Promise<void> => {
    if (staged.count >= ATTACHMENTS_MAX)
      return staged.setProblem({ text: strings.tooManyFiles(ATTACHMENTS_MAX) });
    staged.setProblem(undefined);
    await requireMicrophone();
    claimSound(() => undefined, 'recorder');
    const next = new Recording();
    await next.start();
    live.isClosed = false;
    if (live.isShown) setRecording(next);
    else deleteTemporaryFile((await next.stop())?.uri);
  };
  const finish = async (outcome: Outcome): Promise<void> => {
    if (recording === undefined || live.isClosed) return;
    const file = await recording.stop().catch((error: unknown) => {
      close();
      throw error;
    });
    live.isClosed = true;
    const isLongEnough = recording.durationMs >= DURATION_MS_MIN;
    const isKept = outcome !== 'discard' && isLongEnough && file !== undefined;
    if (!isKept) deleteTemporaryFile(file?.uri);
    if (!isKept && outcome !== 'discard')
      staged.setProblem({
        text: isLongEnough ? strings.recordingFailed : strings.recordingTooShort,
      });
    if (isKept && (await staged.add([file])) && outcome === 'send') setReady(true);
    else close();
  };
  useEffect(() => {
    live.isShown = isFocused;
    return () => void (live.isShown = false);
  }, [isFocused]);
  useEffect(() => {
    if (recording === undefined) return undefined;
    const keep = (): void => run(() => finish('keep'));
    const release = claimSound(keep, 'recorder');
    const subscription = AppState.addEventListener('change', (state) => {
      if (state === 'background') keep();
    });
    return () => {
      release();
      subscription.remove();
      if (!live.isShown) keep();
    };
  }, [recording, isFocused]);
  return {
    isActive: recording !== undefined,
    recording,
    isReady,
    start: () => run(start),
    finish: (outcome) => run(() => finish(outcome)),
    close,
  };
}

export function RecordButton({ recorder }: { recorder: Recorder }) {
  return <IconButton icon="microphone" label={strings.speak} onPress={recorder.start} />;
}

export function RecordingBar({ recorder, onSend }: { recorder: Recorder; onSend: () => void }) {
  const { recording, isReady, finish } = recorder;
  const [, setSamples] = useState(0);
  const latest = useRef(finish);
  useEffect(() => void (latest.current = finish));
  useEffect(() => {
    const timer = setInterval(() => {
      if (recording?.sample() === false) latest.current('keep');
      setSamples(recording?.levels.length ?? 0);
    }, SAMPLE_MS);
    return () => clearInterval(timer);
  }, [recording]);
  // By now, the composer has rendered with the staged recording.
  useEffect(() => {
    if (!isReady) return;
    onSend();
    recorder.close();
  }, [isReady]);
  const recent = recording?.levels.slice(-BARS).map(Math.sqrt) ?? [];
  const time = formatDuration(recording?.durationMs ?? 0);
  return (
    <View style={styles.bar}>
      <IconButton icon="trash" label={strings.discard} onPress={() => finish('discard')} />
      <Label role="timer" aria-label={`${strings.recording} ${time}`} color="danger">
        {`● ${time}`}
      </Label>
      <View style={{ flex: 1 }}>
        <Waveform levels={[...Array<number>(BARS - recent.length).fill(0), ...recent]} heard={1} />
      </View>
      <IconButton icon="stop" label={strings.stopRecording} onPress={() => finish('keep')} />
      <IconButton icon="send" label={strings.send} kind="primary" onPress={() => finish('send')} />
    </View>
  );
}

const styles = StyleSheet.create({
  bar: { flexDirection: 'row', alignItems: 'center', gap: 8, padding: 8 },
});
