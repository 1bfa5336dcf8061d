/** Emails sign-up links in as many calls as a slow mail server needs. */
import { ignoreReason } from '../core/errors.ts';
import type { AdminCalls } from '../platform/service/admin-calls.ts';

export async function mailInvites(
  admin: Pick<AdminCalls, 'mailInvites'>,
  addresses: readonly string[],
  options: { readonly language: string; readonly ttlMs: number },
): Promise<Awaited<ReturnType<AdminCalls['mailInvites']>>['invites']> {
  const results = [];
  for (let emails = addresses; emails.length > 0;) {
    // A 0.4.0 server rejects `allowPartial` before it sends anything.
    const partial = await admin
      .mailInvites({ ...options, emails, allowPartial: true })
      .catch(ignoreReason('UNKNOWN_FIELD'));
    const { invites, remaining } = partial ?? (await admin.mailInvites({ ...options, emails }));
    results.push(...invites);
    emails = remaining;
  }
  return results;
}
