/** Hints below a message that only its sender sees: why it waits, who was not notified, and who could not decrypt it. */
import type { MessageRow } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { describeReason } from '../text/reason-text.ts';
import { lazyModule } from '../ui/lazy-module.ts';
import { Hint } from './hint.tsx';

const useRecipientHints = lazyModule(() => import('./recipient-hints.tsx'));

export function SenderHints(props: {
  readonly row: MessageRow;
  readonly isActive: boolean;
}): ReactNode {
  // Only a message that the server has stored has recipients.
  const recipients = useRecipientHints(props.row.sequence !== undefined);
  return (
    <>
      <WaitHint row={props.row} />
      {recipients && <recipients.RecipientHints {...props} />}
    </>
  );
}

function WaitHint({ row }: { readonly row: MessageRow }): ReactNode {
  const state = useStore(row.state);
  if (state?.is !== 'SENDING' || state.waitReason === undefined) return null;
  return (
    <Hint>
      <p>
        {state.waitReason === 'FEATURE_DISABLED'
          ? strings.linkToStart
          : describeReason(state.waitReason)}
      </p>
    </Hint>
  );
}
