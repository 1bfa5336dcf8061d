/** The number of rendered rows does not depend on the length of a chat. */
import { expect } from '@jest/globals';
import { sendTexts } from '../../../tests/browser/api.ts';
import { chapter, day, step } from './day.ts';
import { back, countRows, scroll, see, tap, until } from './screen.ts';

/** A list renders in batches, and has finished once this many checks in a row see the same count. */
const STABLE_CHECKS = 15;

async function openChat(name: string, length: number): Promise<void> {
  const { userId } = await day.server.signUp(name);
  const texts = Array.from({ length }, (_, index) => `Number ${index + 1}.`);
  await sendTexts(day.user, `direct:${userId}`, texts);
  await day.phone.launch();
  await tap(new RegExp(name));
  await see(new RegExp(`^Number ${length - 1}\\.`));
}

async function countSettledRows(): Promise<number> {
  const counts: number[] = [];
  await until(() => {
    counts.unshift(countRows());
    return counts.length > STABLE_CHECKS && new Set(counts.slice(0, STABLE_CHECKS)).size === 1;
  }, 'the list to settle');
  return countRows();
}

chapter('a long chat', () => {
  step('renders no more rows for 10,000 messages than for 1,000', async () => {
    await day.phone.kill();
    await openChat('Long Chat', 10_000);
    const rows = await countSettledRows();
    expect(rows).toBeGreaterThan(10);
    await scroll(Infinity);
    await see(new RegExp(`^Number ${10_000 - rows - 1}\\.`));
    await back();

    await day.phone.kill();
    await openChat('Short Chat', 1_000);
    await until(() => countRows() >= rows, `the ${rows} rows of the longer chat`);
    expect(rows).toBeLessThan(200);
  });
});
