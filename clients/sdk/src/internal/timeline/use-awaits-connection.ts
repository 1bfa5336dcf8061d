import type { TimelineState } from '../../conversation-interface.ts';
import { useConnection } from '../../react.ts';

/** True if a timeline has failed to load only because the client has just started to connect. It will load again. */
export function useAwaitsConnection(state: TimelineState | undefined): boolean {
  const { phase, slow } = useConnection();
  const isConnecting = phase === 'connecting' || phase === 'catching-up';
  return state?.failed === 'BACKEND_UNAVAILABLE' && isConnecting && !slow;
}
