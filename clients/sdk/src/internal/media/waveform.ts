/** Converts between a voice message's `waveform` and levels from 0 to 1. */

const VALUES_MAX = 100;

/** Returns at most 100 values, scaled so that the loudest is 255. */
export function computeWaveform(levels: readonly number[]): string {
  const count = Math.min(VALUES_MAX, levels.length);
  const loudest = levels.reduce((max, level) => Math.max(max, level), 0.05);
  const values = Array.from({ length: count }, (_, i) => {
    const from = Math.floor((i * levels.length) / count);
    const until = Math.max(from + 1, Math.floor(((i + 1) * levels.length) / count));
    return Math.round((Math.max(...levels.slice(from, until)) / loudest) * 255);
  });
  return btoa(String.fromCharCode(...values));
}

/** Returns `count` levels, which are 0 if there is no waveform. */
export function sampleWaveform(waveform: string | undefined, count: number): number[] {
  const values = waveform === undefined ? '' : atob(waveform);
  return Array.from({ length: count }, (_, i) =>
    values === '' ? 0 : values.charCodeAt(Math.floor((i * values.length) / count)) / 255,
  );
}
