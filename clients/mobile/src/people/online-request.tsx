/** Loads data that is never cached, and loads it again when the connection returns. */
import type { Request } from '@parley/sdk/internal';
import { useConnection } from '@parley/sdk/react';
import { strings } from '../i18n/strings.ts';
import { Button } from '../ui/controls.tsx';
import { Note, Spinner } from '../ui/screen.tsx';
import { useRequest } from '../ui/use-request.ts';

function useIsOnline(): boolean {
  return ['live', 'catching-up'].includes(useConnection().phase);
}

export function useOnlineRequest<T>(load: () => Promise<T>, delayMs = 0): Request<T> {
  return useRequest(useIsOnline() ? load : undefined, delayMs);
}

/** Shown while the request has no value. */
export function RequestStatus<T>({ request }: { request: Request<T> }) {
  if (!useIsOnline()) return <Note text={strings.channelsOffline} />;
  if (request.errorText === undefined || request.isReloading) return <Spinner />;
  return (
    <>
      <Note text={request.errorText} />
      <Button label={strings.tryAgain} onPress={request.reload} />
    </>
  );
}
