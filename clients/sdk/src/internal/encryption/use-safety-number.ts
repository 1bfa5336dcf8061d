/** Loads a safety number, and keeps its mark current while another of the user's devices may change it. */
import { useCallback, useEffect } from 'react';
import type { EndToEnd, SafetyNumber } from '../../e2ee/e2ee-interface.ts';
import { type Request, useRequest } from '../hooks/use-request.ts';

interface SafetyNumberQuery {
  readonly userId: string;
  readonly conversationId: string | undefined;
  /** The conversation's newest row, because a new row can change the keys. */
  readonly asOf: number | undefined;
}

/** The server does not announce changes to the vault. */
const RELOAD_MS = 15_000;

/** Pass undefined for `endToEnd` on a locked device, which cannot compute its own half of the number. */
export function useSafetyNumber(
  describeError: (error: unknown) => string,
  endToEnd: Pick<EndToEnd, 'safetyNumber'> | undefined,
  { userId, conversationId, asOf }: SafetyNumberQuery,
): Request<SafetyNumber | undefined> {
  const load = useCallback(
    async () => endToEnd?.safetyNumber(userId, conversationId),
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- a new row can change the keys
    [endToEnd, userId, conversationId, asOf],
  );
  const request = useRequest(describeError, endToEnd && load);
  const { reload } = request;
  useEffect(() => {
    const timer = setInterval(reload, RELOAD_MS);
    return () => clearInterval(timer);
  }, [reload]);
  return request;
}
