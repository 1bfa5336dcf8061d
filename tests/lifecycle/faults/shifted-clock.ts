/** Preloaded into servers. Adds the milliseconds in the file `CLOCK_OFFSET_FILE` to the wall clock, also while they run. */
import { existsSync, readFileSync } from 'node:fs';

const REFRESH_MS = 100;
const path = process.env['CLOCK_OFFSET_FILE'] ?? '';
const getRealTime = Date.now;
let offsetMs = 0;
let readMs = 0;

Date.now = (): number => {
  const realMs = getRealTime();
  if (realMs - readMs > REFRESH_MS) {
    offsetMs = existsSync(path) ? Number(readFileSync(path, 'utf8')) : 0;
    readMs = realMs;
  }
  return realMs + offsetMs;
};
