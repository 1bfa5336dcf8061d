/** Emails sign-up links in as many calls as a slow mail server needs. */
import type { AdminCalls } from '../platform/service/admin-calls.ts';

export async function mailInvites(
  admin: Pick<AdminCalls, 'mailInvites'>,
  addresses: readonly string[],
  options: { readonly language: string; readonly ttlMs: number },
): Promise<Awaited<ReturnType<AdminCalls['mailInvites']>>['invites']> {
  const results = [];
  for (let emails = addresses; emails.length > 0;) {
    const request = { ...options, emails, allowPartial: true };
    const { invites, remaining } = await admin.mailInvites(request);
    results.push(...invites);
    emails = remaining;
  }
  return results;
}
