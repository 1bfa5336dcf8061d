import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';

/** Switches the signed-in user of this page to the workspace layout, on all of their devices. */
export async function chooseWorkspaceLayout(page: Page): Promise<void> {
  const status = await page.evaluate(async () => {
    const { accessToken } = JSON.parse(localStorage.getItem('parley.session') ?? '{}') as {
      accessToken?: string;
    };
    const response = await fetch('/v1/notification-settings', {
      method: 'POST',
      headers: { authorization: `Bearer ${accessToken}`, 'content-type': 'application/json' },
      body: JSON.stringify({ layout: 'workspace' }),
    });
    localStorage.setItem('parley.layout', 'workspace');
    return response.status;
  });
  assert.equal(status, 200);
  await page.reload();
  await page.locator('.shell[data-layout="workspace"]').waitFor();
}

/** Opens Settings from the workspace menu, which is the sidebar's first menu. */
export async function openWorkspaceSettings(page: Page): Promise<void> {
  await page.locator('.region-list [aria-haspopup="menu"]').first().click();
  await page.getByRole('menuitem', { name: 'Settings' }).click();
}
