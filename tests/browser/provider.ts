/** Drives the pages of the identity provider in a browser. */
import type { Page } from 'playwright-core';

/** Signs in on the provider's page and consents to sharing the user's identity with Parley. */
export async function signInAtProvider(page: Page, name: string): Promise<void> {
  await page.getByPlaceholder('Enter any login').fill(name);
  await page.getByPlaceholder('and password').fill('any');
  await page.getByRole('button', { name: 'Sign-in' }).click();
  await page.getByRole('button', { name: 'Continue' }).click();
}
