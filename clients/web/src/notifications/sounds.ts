/** Synthesized notification sounds. Each device has its own choice. */
import { preferences } from '@parley/react/internal/ui/preferences.ts';

/** The frequencies of each sound's notes, in hertz. */
const NOTES = { chime: [784, 1175], ding: [1319], knock: [220, 220, 262], off: [] };
type Sound = keyof typeof NOTES;
export const SOUNDS: readonly Sound[] = ['chime', 'ding', 'knock', 'off'];

const KEY = 'parley.sound';
const NOTE_GAP_S = 0.11;
/** A burst of messages plays one sound. */
const REPEAT_MS_MIN = 1_500;
let playedMs = -Infinity;

export function readSound(): Sound {
  return SOUNDS.find((sound) => sound === preferences.get(KEY)) ?? 'chime';
}

export function chooseSound(sound: Sound): void {
  preferences.set(KEY, sound);
}

/** A page may not play audio until the user first interacts with it. */
export function canPlayAudio(): boolean {
  return 'userActivation' in navigator && navigator.userActivation.hasBeenActive;
}

/** Returns false if the page may not play audio. */
export function playAlertSound(): boolean {
  if (readSound() === 'off' || performance.now() - playedMs < REPEAT_MS_MIN) return true;
  if (!canPlayAudio()) return false;
  playedMs = performance.now();
  playSound(readSound());
  return true;
}

export function playSound(sound: Sound): void {
  const notes: readonly number[] = NOTES[sound];
  if (notes.length === 0) return;
  const context = new AudioContext();
  for (const [i, frequency] of notes.entries()) {
    const start = context.currentTime + i * NOTE_GAP_S;
    const end = start + (sound === 'knock' ? 0.1 : 0.5);
    const oscillator = new OscillatorNode(context, { frequency, type: 'triangle' });
    const volume = new GainNode(context, { gain: 0 });
    volume.gain
      .setValueAtTime(0, start)
      .linearRampToValueAtTime(0.2, start + 0.005)
      .exponentialRampToValueAtTime(0.001, end);
    oscillator.connect(volume).connect(context.destination);
    oscillator.start(start);
    oscillator.stop(end);
  }
  // An open context keeps the audio hardware awake.
  setTimeout(() => void context.close(), REPEAT_MS_MIN);
}
