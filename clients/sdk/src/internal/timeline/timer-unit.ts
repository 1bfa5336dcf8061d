const UNITS = { week: 604_800_000, day: 86_400_000, hour: 3_600_000, minute: 60_000 };

/** Expresses a disappearing message timer in the largest unit that divides it. */
export function splitTimer(durationMs: number): [count: number, unit: string] {
  const [unit, unitMs] = Object.entries(UNITS).find(([, ms]) => durationMs % ms === 0) ?? [
    'second',
    1000,
  ];
  return [durationMs / unitMs, unit];
}
