/** Fetches the server's sign-up policy. */
import { FALLBACK_POLICY, parsePolicy, type SignupPolicy } from '@parley/sdk/internal';

const DEADLINE_MS = 10_000;

export async function fetchSignupPolicy(): Promise<SignupPolicy> {
  try {
    const answer = await fetch('/v1/meta', { signal: AbortSignal.timeout(DEADLINE_MS) });
    return parsePolicy(await answer.json());
  } catch {
    return FALLBACK_POLICY;
  }
}
