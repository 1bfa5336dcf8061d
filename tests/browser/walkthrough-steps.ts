/** Steps shared by all walkthroughs, and assertions that must hold for all participants. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import type { TestUser } from './browser-fixture.ts';
import { areSettled, getComposer, type RenderedRow, waitForRows } from './user-actions.ts';

const LATE_MS = 40_000;

/**
 * Asserts that all users have the same rows at the same positions, that each message appears exactly once, and that
 * each user's messages are in the order they were sent.
 */
export async function assertSameRows(
  users: readonly TestUser[],
  texts: readonly string[],
): Promise<string[]> {
  const orders: string[][] = [];
  for (const { page } of users) {
    const rows = await waitForRows(page, (now) => now.length >= texts.length && areSettled(now), {
      ms: LATE_MS,
      what: `not ${texts.length} rows`,
    });
    orders.push(rows.map(formatRow));
    assert.deepEqual(rows.map((row) => row.text).toSorted(), texts.toSorted());
    for (const each of users) {
      const own = (all: readonly string[]): string[] =>
        all.filter((text) => text.startsWith(`${each.name.split(' ')[0]?.toLowerCase()} `));
      assert.deepEqual(own(rows.map((row) => row.text)), own(texts));
    }
  }
  for (const order of orders) assert.deepEqual(order, orders[0]);
  return orders[0] ?? [];
}

export function formatRow(row: RenderedRow): string {
  return `${row.sequence} ${row.key} ${row.text}`;
}

/** Records each delivery state that the user's first message goes through. */
export async function watchStates(page: Page): Promise<void> {
  await page.evaluate(() => {
    const notes = window as unknown as { states: string[] };
    notes.states = [];
    const note = (): void => {
      const state = document.querySelector<HTMLElement>('.row.mine')?.dataset['state'];
      if (state !== undefined && notes.states.at(-1) !== state) notes.states.push(state);
    };
    const column = document.querySelector('.column');
    if (column === null) throw new Error('no column');
    new MutationObserver(note).observe(column, {
      childList: true,
      subtree: true,
      attributeFilter: ['data-state'],
    });
  });
}

/**
 * Returns the recorded states without duplicates. The "stored" state, which is used while none of the recipients are
 * connected, counts as "sent".
 */
export async function getWatchedStates(page: Page): Promise<string[]> {
  const states = await page.evaluate(() => (window as unknown as { states: string[] }).states);
  return [...new Set(states.map((state) => (state === 'STORED' ? 'SENT' : state)))];
}

export async function createGroup(
  page: Page,
  name: string,
  members: readonly string[],
): Promise<void> {
  await page.getByRole('button', { name: 'New conversation' }).first().click();
  const users = page.getByRole('searchbox', { name: 'People', exact: true });
  for (const member of members) {
    await users.fill(member);
    await page.locator('.person.pick', { hasText: member }).click();
  }
  await page.getByLabel(/^Group name/).fill(name);
  await page.getByRole('button', { name: /^Create group \(/ }).click();
  await getComposer(page).waitFor();
}
