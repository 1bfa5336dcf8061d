/** Turns errors into messages for the user. */
import { ClientError, type Reason } from '@parley/sdk';
import { useState } from 'react';
import { strings } from '../i18n/strings.ts';

export function describeReason(reason: Reason, detail: string = reason): string {
  return strings.reasons[reason] ?? strings.requestFailed(detail);
}

export function describeError(error: unknown): string {
  if (error instanceof ClientError) return describeReason(error.reason, error.message);
  return error instanceof Error ? error.message : String(error);
}

/** Tracks the progress and the error of an action that the user starts. */
export function useAction(work: () => Promise<void>) {
  const [state, setState] = useState<{ isBusy: boolean; error?: string }>({ isBusy: false });
  const run = (): void => {
    if (state.isBusy) return;
    setState({ isBusy: true });
    work().then(
      () => setState({ isBusy: false }),
      (error: unknown) => setState({ isBusy: false, error: describeError(error) }),
    );
  };
  return { ...state, run };
}
