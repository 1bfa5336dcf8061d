/** An imported user with the state of their invitation. */
import { type ReactNode, useEffect, useRef, useState } from 'react';
import { Flag } from '@parley/react/internal/art/flag.tsx';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { getErrorText, useAdmin } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { mailClaim } from './claim-calls.ts';
import { ActionButton, ErrorMessage, TextField } from './components.tsx';
import { getDisplayName } from './user-row.tsx';
import type { Claim } from './contract.ts';

interface ClaimRowProps {
  readonly claim: Claim;
  readonly canMail: boolean;
  readonly isSelected: boolean;
  readonly onSelect: (isSelected: boolean) => void;
  readonly reload: () => Promise<void>;
}

export function ClaimRow(props: ClaimRowProps): ReactNode {
  const { claim, isSelected, onSelect } = props;
  const times = useTimes();
  const { userId, username, email, state, mailTimeMs = 0, mailError } = claim;
  const name = getDisplayName(claim);
  const hasArrived = state === 'arrived';
  const time = state === 'mailed' ? ` · ${times.formatShort(mailTimeMs)}` : '';
  return (
    <li className="admin-row claim-row">
      <label className="claim-who">
        {hasArrived ? (
          <Icon name="check" size={18} />
        ) : (
          <input
            type="checkbox"
            aria-label={adminStrings.selectClaim(name)}
            checked={isSelected}
            onChange={(e) => onSelect(e.target.checked)}
          />
        )}
        <Flag id={userId} name={name} />
        <span className="stack grow">
          <span className="name clip" dir="auto">
            {name}
          </span>
          <span className="under clip">
            <bdi>{hasArrived ? `@${username}` : (email ?? adminStrings.noClaimEmail)}</bdi>
            {claim.confirmed === true && ` · ${adminStrings.claimConfirmed}`}
          </span>
          <span className={state === 'failed' ? 'under bad' : 'under'} data-state={state}>
            {claim.queued === true
              ? state === 'failed'
                ? adminStrings.claimRetrying
                : adminStrings.claimQueued
              : mailError === 'rejected'
                ? adminStrings.claimRejected
                : mailError === 'restored'
                  ? adminStrings.claimRestored
                  : adminStrings.claimStates[state] + time}
          </span>
          {claim.mailExplanation !== undefined && (
            <span className="under claim-reply">{claim.mailExplanation}</span>
          )}
        </span>
      </label>
      {!hasArrived && <ClaimActions {...props} />}
    </li>
  );
}

function ClaimActions({ claim, canMail, reload }: ClaimRowProps): ReactNode {
  const admin = useAdmin();
  const [isEditing, setEditing] = useState(false);
  const [status, setStatus] = useState('');
  const editButton = useRef<HTMLButtonElement>(null);
  const { userId, email, state, mailTimeMs } = claim;
  const name = getDisplayName(claim);
  const hadLink = mailTimeMs !== undefined || state === 'expired' || state === 'suspended';
  const send = hadLink ? adminStrings.resendClaim : adminStrings.sendClaim;
  const closeForm = (): void => {
    setEditing(false);
    setStatus('');
    editButton.current?.focus();
  };
  return (
    <>
      <div className="admin-acts">
        {canMail && email !== undefined && (
          <ActionButton
            label={send}
            name={adminStrings.actionFor(send, name)}
            act={() => mailClaim(admin, claim).then(setStatus).then(reload)}
          />
        )}
        <button
          ref={editButton}
          type="button"
          className="button small"
          aria-label={adminStrings.actionFor(adminStrings.editClaimEmail, name)}
          aria-expanded={isEditing}
          onClick={() => setEditing(!isEditing)}
        >
          {adminStrings.editClaimEmail}
        </button>
        {(claim.queued === true ||
          claim.confirmed === true ||
          (state !== 'new' && state !== 'revoked')) && (
          <ActionButton
            label={adminStrings.revoke}
            name={adminStrings.actionFor(adminStrings.revoke, name)}
            isDestructive
            act={() => admin.call('RevokeClaim', { userId }).then(reload).then(closeForm)}
          />
        )}
      </div>
      <p className="note" role="status">
        {state === 'failed' ? '' : status}
      </p>
      {isEditing && <AddressForm claim={claim} onSaved={() => reload().then(closeForm)} />}
    </>
  );
}

function AddressForm({ claim, onSaved }: { claim: Claim; onSaved: () => unknown }): ReactNode {
  const admin = useAdmin();
  const [email, setEmail] = useState(claim.email ?? '');
  const { submit, error } = useAction(getErrorText);
  const form = useRef<HTMLFormElement>(null);
  useEffect(() => form.current?.querySelector('input')?.focus(), []);
  return (
    <form
      ref={form}
      className="admin-fields"
      onSubmit={submit(() =>
        admin.call('SetClaimEmail', { userId: claim.userId, email }).then(onSaved),
      )}
    >
      <div className="admin-form">
        <TextField label={adminStrings.claimEmail} value={email} onChange={setEmail} />
        <button type="submit" className="button primary">
          {adminStrings.saveClaimEmail}
        </button>
      </div>
      <p className="note">{adminStrings.claimEmailNote}</p>
      <ErrorMessage text={error} />
    </form>
  );
}
