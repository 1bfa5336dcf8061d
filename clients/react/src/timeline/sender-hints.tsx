/** Hints below a message that only its sender sees: why it waits, who was not notified, and who could not decrypt it. */
import type { MessageRow } from '@parley/sdk';
import { usePerson, useStore } from '@parley/sdk/react';
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { getDisplayName } from '../text/names.ts';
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
  if (state?.is === 'FAILED' && state.reason === 'KEYS_EXHAUSTED' && state.metadata?.['userId'])
    return <KeylessHint userId={state.metadata['userId']} />;
  if (state?.is !== 'SENDING' || state.waitReason === undefined) return null;
  if (state.waitUserId) return <KeylessHint userId={state.waitUserId} />;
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

function KeylessHint({ userId }: { readonly userId: string }): ReactNode {
  return (
    <Hint>
      <p>{strings.noKeysYet(getDisplayName(usePerson(userId)) || strings.someone)}</p>
    </Hint>
  );
}
