/** Handles a sign-in result: either the user is signed in, or the server requires another step. */
import { ClientError } from '../../protocol/errors.ts';
import { type Entered, type WantedStep, wantedStep } from '../../sign-in-step.ts';

export type SignInStep = WantedStep | { readonly wants: 'approval'; readonly ticket?: undefined };

/** Rejects if the sign-in fails outright. */
export async function handleSignIn<T = Entered>(
  work: Promise<T>,
  entered: (user: T) => unknown,
  next: (step: SignInStep) => void,
): Promise<void> {
  let user: T;
  try {
    user = await work;
  } catch (error) {
    if (error instanceof ClientError && error.metadata['approval'] === 'waiting')
      return next({ wants: 'approval' });
    const step = wantedStep(error);
    if (step === undefined) throw error;
    return next(step);
  }
  await entered(user);
}
