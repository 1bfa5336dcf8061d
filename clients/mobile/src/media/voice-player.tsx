/** Plays a voice message or other audio file. */
import type { Attachment } from '@parley/sdk';
import { formatDuration, sampleWaveform } from '@parley/sdk/internal';
import { useIsFocused } from '@react-navigation/native';
import { useContext, useEffect, useRef } from 'react';
import { Pressable, StyleSheet, View } from 'react-native';
import { strings } from '../i18n/strings.ts';
import { Button, IconButton, Label } from '../ui/controls.tsx';
import { ErrorText } from '../ui/screen.tsx';
import { useColors } from '../ui/theme.ts';
import { PlaybackContext, usePlayback } from './playback.ts';
import { Progress } from './progress.tsx';
import { type Load, shareFile, useDownload } from './use-file.ts';

interface VoicePlayerProps {
  /** Identifies the file among those of its list. */
  readonly source: string;
  readonly file: Pick<Attachment, 'mimeType' | 'durationMs' | 'waveform'>;
  readonly load: Load;
  readonly onLongPress?: () => void;
}

const BARS = 26;
const SKIP_SECONDS = 5;
const ADJUSTMENTS = [{ name: 'increment' }, { name: 'decrement' }];

export function VoicePlayer({ source, file, load, onLongPress }: VoicePlayerProps) {
  const { done, error, start, cancel } = useDownload(load);
  const own = usePlayback();
  const playback = useContext(PlaybackContext) ?? own;
  const { speed, play, cycleSpeed } = playback;
  const { status, player } = playback.source === source ? playback : {};
  const { inset } = useColors();
  const width = useRef(1);
  const seconds = (file.durationMs ?? 0) / 1000 || status?.duration || 0;
  const now = status?.currentTime ?? 0;
  const toggle = (): void => {
    if (done !== undefined) cancel();
    else if (status?.playing) player?.current?.pause();
    else if (player?.current) player.current.play();
    else start((uri) => play(source, uri));
  };
  const seek = (to: number): void =>
    void player?.current?.seekTo(Math.max(0, to)).catch(() => undefined);
  const isFocused = useIsFocused();
  useEffect(() => cancel, [isFocused]);
  const state = done !== undefined ? 'close' : status?.playing ? 'pause' : 'play';
  const labels = { close: strings.cancelDownload, pause: strings.pause, play: strings.playVoice };
  const time = formatDuration((now || seconds) * 1000);
  return (
    <View style={{ width: 248, maxWidth: '100%' }}>
      <View style={styles.line}>
        <IconButton icon={state} label={labels[state]} kind="primary" onPress={toggle} />
        <Pressable
          role="slider"
          aria-label={strings.playbackPosition}
          aria-valuetext={time}
          accessibilityActions={ADJUSTMENTS}
          onAccessibilityAction={({ nativeEvent: { actionName } }) =>
            seek(now + (actionName === 'increment' ? SKIP_SECONDS : -SKIP_SECONDS))
          }
          onLayout={({ nativeEvent }) => void (width.current = nativeEvent.layout.width)}
          onPress={({ nativeEvent }) => seek((seconds * nativeEvent.locationX) / width.current)}
          onLongPress={onLongPress}
          style={{ flex: 1, marginStart: 6 }}
        >
          <Waveform levels={sampleWaveform(file.waveform, BARS)} heard={now / (seconds || 1)} />
        </Pressable>
        <Label size="small" color="muted" style={{ marginStart: 4 }}>
          {time}
        </Label>
        <Pressable
          role="button"
          aria-label={`${strings.playbackSpeed} ${speed}×`}
          onPress={cycleSpeed}
          style={styles.speed}
        >
          <Label
            size="small"
            style={[styles.pill, { backgroundColor: inset }]}
          >{`${speed}×`}</Label>
        </Pressable>
      </View>
      {done !== undefined && <Progress label={strings.downloading} done={done} />}
      <ErrorText text={error ?? (status?.error ? strings.formatUnsupported : undefined)} />
      {status?.error ? (
        <Button label={strings.shareFile} onPress={() => start((uri) => shareFile(uri, file))} />
      ) : null}
    </View>
  );
}

/** Time runs from left to right in every language. */
export function Waveform({ levels, heard }: { levels: readonly number[]; heard: number }) {
  const { accent, muted } = useColors();
  return (
    <View style={styles.waveform}>
      {levels.map((level, index) => {
        const backgroundColor = index < heard * levels.length ? accent : `${muted}99`;
        return (
          <View key={index} style={[styles.bar, { height: 3 + level * 25, backgroundColor }]} />
        );
      })}
    </View>
  );
}

const styles = StyleSheet.create({
  line: { flexDirection: 'row', alignItems: 'center', gap: 4 },
  waveform: {
    height: 44,
    direction: 'ltr',
    flexDirection: 'row',
    alignItems: 'center',
    justifyContent: 'space-between',
    pointerEvents: 'none',
  },
  bar: { width: 2.5, borderRadius: 2 },
  pill: {
    paddingHorizontal: 7,
    paddingVertical: 2,
    borderRadius: 11,
    overflow: 'hidden',
    fontWeight: '600',
  },
  speed: { minWidth: 44, minHeight: 44, alignItems: 'center', justifyContent: 'center' },
});
