/** Shows a preview of a group and lets the user join it with a link or code. */
import type { Auth } from '@parley/sdk/auth';
import { useClient, useStore } from '@parley/sdk/react';
import { type ReactNode, useEffect, useId, useMemo, useState } from 'react';
import { GroupPreview } from '../account/invite-page.tsx';
import { takePendingJoin } from '../account/pending-join.ts';
import { useInvitation } from '../account/use-invitation.ts';
import { getInvitationName, getInvitedGroupId } from '@parley/sdk/internal';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';
import { describeError, getReason } from '@parley/react/internal/text/reason-text.ts';
import { useHasEncryptedChats } from '@parley/react/internal/encryption/use-encryption.ts';
import { strings } from '../i18n/strings.ts';
import { useWorkspace } from '../workspace/workspace.ts';

export interface JoinSheetProps {
  readonly auth: Auth;
  /** Empty if the user has not pasted a code yet. */
  readonly code: string;
  readonly onOpen: (id: string) => void;
  readonly close: () => void;
}

export function JoinSheet({ auth, code, onOpen, close }: JoinSheetProps): ReactNode {
  const id = useId();
  const client = useClient();
  const isChannel = useLayout() === 'workspace';
  const [invitation, setInvitation] = useState(code);
  const { run, error: rejection, setError: setRejection } = useAction(describeJoinError);
  const { preview, ...found } = useInvitation(auth, invitation, code === '');
  const workspace = useWorkspace();
  const hasChats = useHasEncryptedChats();
  const problem = rejection ?? found.error;
  useOpenIfMember(code, (group) => {
    close();
    onOpen(group);
  });
  const join = (): void =>
    run(async () => {
      const conversation = await client.join(invitation);
      close();
      onOpen(conversation.id);
    });
  usePendingJoin(code, join);
  return (
    <Sheet
      title={strings.joinTitle(isChannel)}
      close={close}
      foot={
        <button
          type="button"
          className="button primary"
          // Focus the button once the preview has loaded, so that a user who followed a link can just press Enter.
          key={preview === undefined ? 'not yet' : 'ready'}
          autoFocus={preview !== undefined && code !== ''}
          disabled={preview === undefined}
          onClick={join}
        >
          {strings.join}
        </button>
      }
    >
      <div className="sheet-body">
        {code === '' && (
          <div className="field">
            <label htmlFor={id}>{strings.linkOrCode}</label>
            <input
              id={id}
              className="input"
              data-focus
              autoCapitalize="none"
              spellCheck={false}
              value={invitation}
              aria-describedby={`${id}-note`}
              onChange={(e) => {
                setRejection(undefined);
                setInvitation(e.target.value.trim());
              }}
            />
            <p className="note" id={`${id}-note`}>
              {strings.pasteLink}
            </p>
          </div>
        )}
        {preview !== undefined && (
          <GroupPreview
            code={invitation}
            preview={{ ...preview, name: getInvitationName(preview, workspace, hasChats) }}
            isChannel={isChannel}
          />
        )}
        <ErrorMessage text={problem} />
      </div>
    </Sheet>
  );
}

/** Over plain HTTP, the account that lacks keys is the user's own. */
function describeJoinError(error: unknown): string {
  const needsHttps = !isSecureContext && getReason(error) === 'KEYS_EXHAUSTED';
  return needsHttps ? strings.browserCannotEncrypt : describeError(error);
}

/** A user who signed in on the group's invite page has already agreed to join. */
function usePendingJoin(code: string, join: () => void): void {
  useEffect(() => {
    if (takePendingJoin() === code) join();
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- `join` changes on every render
  }, [code]);
}

/** If the user is already a member, the link just opens the group. */
function useOpenIfMember(code: string, enter: (id: string) => void): void {
  const client = useClient();
  const group = useMemo(
    () => (code === '' ? undefined : client.conversation(getInvitedGroupId(code))),
    [client, code],
  );
  const info = useStore(group?.info);
  // `kind` is not set to 'group' until the conversation is known locally.
  const isIn = info?.kind === 'group' && info.role !== undefined;
  useEffect(() => {
    if (group !== undefined && isIn) enter(group.id);
    // oxlint-disable-next-line react-hooks/exhaustive-deps -- `enter` changes on every render
  }, [group, isIn]);
}
