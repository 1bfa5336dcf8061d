/** Every tab shows an incoming call, but only one of them rings. */
import { electTab } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { useEffect, useState } from 'react';
import { isPageAttended } from '@parley/react/internal/ui/attention.ts';
import { canPlayAudio } from '../notifications/sounds.ts';

export function useIsRingingTab(callId: string): boolean {
  const client = useClient();
  const [electedFor, setElectedFor] = useState<string>();
  useEffect(() => {
    const priority = 2 * Number(canPlayAudio()) + Number(isPageAttended());
    void electTab(client, `call/${callId}`, priority).then((isElected) => {
      if (isElected) setElectedFor(callId);
    });
  }, [client, callId]);
  return electedFor === callId;
}
