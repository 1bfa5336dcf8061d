/** Chooses among a detector's guesses. With little evidence, the detector turns `£5` into `Ł5` and `it’s` into `itís`. */

interface Guess {
  readonly encoding: string | null;
  readonly confidence: number;
}

const DISTINCT_BYTES_MIN = 3;
const LEAD_MIN = 1.5;

/** `guesses` starts with the best. Returns its lowercase name, unless Windows-1252 is about as plausible. */
export function chooseEncoding(bytes: Uint8Array, guesses: readonly Guess[]): string {
  const [best] = guesses;
  const western = guesses.find(({ encoding }) => encoding === 'Windows-1252');
  const isClear =
    western === undefined ||
    (new Set(bytes.filter((byte) => byte > 0x7f)).size >= DISTINCT_BYTES_MIN &&
      (best?.confidence ?? 0) > western.confidence * LEAD_MIN);
  return (isClear && best?.encoding?.toLowerCase()) || 'windows-1252';
}
