import type { Page } from 'playwright-core';

/** Switches the signed-in user of this page to the workspace layout. */
export async function chooseWorkspaceLayout(page: Page): Promise<void> {
  await page.evaluate(() => localStorage.setItem('parley.layout', 'workspace'));
  await page.reload();
  await page.locator('.shell[data-layout="workspace"]').waitFor();
}
