/** Handles a sign-in result: either the user is signed in, or the server requires another step. */
import { type Entered, type WantedStep, wantedStep } from '@parley/sdk/auth';
import { getMetadata } from '@parley/react/internal/text/reason-text.ts';

export type SignInStep = WantedStep | { readonly wants: 'approval'; readonly ticket?: undefined };

/** Rejects if the sign-in fails outright. */
export async function handleSignIn(
  work: Promise<Entered>,
  entered: (user: Entered) => void,
  next: (step: SignInStep) => void,
): Promise<void> {
  let user: Entered;
  try {
    user = await work;
  } catch (error) {
    if (getMetadata(error)['approval'] === 'waiting') return next({ wants: 'approval' });
    const step = wantedStep(error);
    if (step === undefined) throw error;
    return next(step);
  }
  entered(user);
}
