/** Adds the email addresses that a Slack export omits, because invitations need them. */
import type { UploadOptions } from './file-upload.ts';
import type { ParsedHistory } from './read-history.ts';

/** A failure is only a warning, because a later import or an admin can add the addresses. */
export async function fetchMissingEmails({
  fetchLinks,
  history,
}: Pick<UploadOptions, 'fetchLinks'> & { readonly history: ParsedHistory }): Promise<void> {
  const { people, report, isSlack } = history;
  const missing = [...people.values()].filter((user) => !user.email && !user.isBot && !user.isGone);
  const emails = isSlack && missing.length > 0 ? await fetchLinks?.listEmails?.() : undefined;
  if (emails === undefined) return;
  if ('cause' in emails) {
    const what = `email addresses that were not fetched: ${emails.cause}`;
    return report.note(what, 'Slack', { count: missing.length, isExpected: true });
  }
  for (const user of missing) people.set(user.key, { ...user, email: emails.get(user.key) ?? '' });
}
