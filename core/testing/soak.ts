/**
 * True under `npm run test:soak`. Tests that have a long-running variant check this flag and are imported by a soak
 * test file in the same directory.
 */
export const IS_SOAK: boolean = process.env['SOAK'] === '1';

const SHORT_LOOP_DIVISOR = 5;

/** Returns how many of a long loop's `count` iterations run: a fifth, or all of them with `FULL_LENGTH=1`. */
export function scaleLoop(
  count: number,
  isFullLength: boolean = process.env['FULL_LENGTH'] === '1',
): number {
  return isFullLength ? count : Math.ceil(count / SHORT_LOOP_DIVISOR);
}

/** Scales a loop of the soak tier. A title states the full length, so the runner prints a note with the actual one. */
export function scaleSoakLoop(count: number, unit: string): number {
  const scaled = IS_SOAK ? scaleLoop(count) : count;
  if (scaled < count)
    process.stdout.write(`NOTE ${scaled} of ${count} ${unit} run without FULL_LENGTH=1.\n`);
  return scaled;
}
