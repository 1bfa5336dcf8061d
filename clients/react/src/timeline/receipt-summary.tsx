/** The delivery status in a message's menu. */
import type { Conversation } from '@parley/sdk';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useMemo } from 'react';
import { Icon } from '../ui/icons.tsx';
import { strings } from '../i18n/strings.ts';

interface ReceiptSummaryProps {
  readonly conversation: Conversation;
  readonly sequence: number;
  readonly who: () => void;
}

/** An item in the message's menu that opens the list of names and times. */
export function ReceiptSummary({ conversation, sequence, who }: ReceiptSummaryProps): ReactNode {
  const store = useMemo(() => conversation.receipts(sequence), [conversation, sequence]);
  const { of, delivered, read } = useStore(store);
  const { kind, peer } = useStore(conversation.info);
  const me = useClient().me.get().userId;
  if (peer === me) return null;
  const state = read > 0 ? 'READ' : delivered > 0 ? 'DELIVERED' : 'STORED';
  return (
    <button type="button" role="menuitem" className="facts" data-does="who" onClick={who}>
      <Icon name="info" />
      <span className="stack">
        {strings.whoHasIt}
        {kind === 'direct' ? (
          <small>{strings.stateLines[state]}</small>
        ) : (
          <small>
            {read > 0 ? <b>{strings.readBy(read)}</b> : strings.readByNobody}
            {strings.otherReceipts(Math.max(0, delivered - read), Math.max(0, of - delivered))}
          </small>
        )}
      </span>
    </button>
  );
}
