/** A picker for the destination of a forwarded message, which can be a conversation or a user found by name. */
import { useClient } from '@parley/sdk/react';
import { type KeyboardEvent, type ReactNode, useState } from 'react';
import { InlineConfirm } from '@parley/react/internal/ui/inline-confirm.tsx';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { useForward } from '@parley/sdk/internal';
import { useEncryption } from '@parley/react/internal/encryption/use-encryption.ts';
import { SearchResults } from '../search/search-results.tsx';
import { useToast } from '@parley/react/internal/ui/toasts.tsx';
import { strings } from '../i18n/strings.ts';
import type { ForwardSheetProps } from '@parley/react/internal/ui/host.ts';
import { isImeKey } from '@parley/react/internal/ui/ime.ts';

export function ForwardSheet(props: ForwardSheetProps): ReactNode {
  const { conversation, messageKey, close } = props;
  const client = useClient();
  const showToast = useToast();
  const [text, setText] = useState('');
  const { phase } = useEncryption();
  const onDone = (): void => {
    close();
    showToast(strings.forwardedTo);
  };
  const { choose, warning } = useForward({ conversation, messageKey, phase, strings, onDone });
  if (warning !== undefined) {
    return (
      <Sheet title={strings.forward} close={close}>
        <div className="sheet-body">
          <InlineConfirm
            question={warning.question}
            follows={warning.detail}
            yes={strings.forward}
            onCancel={warning.cancel}
            onConfirm={warning.confirm}
          />
        </div>
      </Sheet>
    );
  }
  return (
    <Sheet title={strings.forward} close={close}>
      <div className="sheet-body">
        {props.isDisappearing && <p className="note">{strings.forwardDisappearing}</p>}
        <input
          className="input"
          type="search"
          placeholder={strings.find}
          aria-label={strings.findPeople}
          dir="auto"
          data-focus
          value={text}
          onChange={(e) => setText(e.target.value)}
          onKeyDown={focusFirstResult}
        />
        <SearchResults
          text={text}
          onOpen={(id) => choose(client.conversation(id))}
          onMessage={(userId) => choose(client.direct(userId))}
        />
      </div>
    </Sheet>
  );
}

/** Moves focus to the first result, so that pressing Enter again forwards the message there. */
function focusFirstResult(e: KeyboardEvent<HTMLInputElement>): void {
  if (isImeKey(e.nativeEvent) || !['Enter', 'ArrowDown'].includes(e.key)) return;
  e.preventDefault();
  e.currentTarget.parentElement?.querySelector<HTMLElement>('.list-row')?.focus();
}
