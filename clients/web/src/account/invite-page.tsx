/** The group invite page for signed-out users. They can join with an account or as a guest. */
import type { InvitePreview, User } from '@parley/sdk';
import type { Auth } from '@parley/sdk/auth';
import { type SubmitEvent, type ReactNode, useId, useState } from 'react';
import { Flag } from '../art/flag.tsx';
import { getInvitedGroupId } from '../art/flag-pattern.ts';
import { Splash } from '../art/splash.tsx';
import { readField } from '../text/form-text.ts';
import { getReason, describeReason } from '../text/reason-text.ts';
import { strings } from '../i18n/strings.ts';
import { useInvitation } from './use-invitation.ts';

export interface InvitePageProps {
  readonly auth: Auth;
  readonly code: string;
  readonly hasGuests: boolean;
  /** Switches to the sign-in and sign-up form. */
  readonly onUseAccount: () => void;
  readonly onJoined: (guest: User) => void;
}

export function InvitePage(props: InvitePageProps): ReactNode {
  const { preview, error } = useInvitation(props.auth, props.code);
  if (preview === undefined && error === undefined) return <Splash />;
  return (
    <main className="gate">
      <div className="gate-main">
        <div className="gate-card">
          {error !== undefined && (
            <>
              <p role="alert">{error}</p>
              <button type="button" className="button primary" onClick={props.onUseAccount}>
                {strings.notIn}
              </button>
            </>
          )}
          {preview !== undefined && (
            <>
              <GroupPreview code={props.code} preview={preview} />
              <button
                type="button"
                className="button primary"
                autoFocus
                onClick={props.onUseAccount}
              >
                {strings.joinWithAccount}
              </button>
              {props.hasGuests && preview.encrypted === true && (
                <p className="note">{strings.noGuestsHere}</p>
              )}
              {props.hasGuests && preview.encrypted !== true && <GuestForm {...props} />}
            </>
          )}
        </div>
      </div>
    </main>
  );
}

interface GroupPreviewProps {
  readonly code: string;
  readonly preview: InvitePreview;
}

export function GroupPreview({ code, preview }: GroupPreviewProps): ReactNode {
  return (
    <div className="pane-who">
      <Flag
        id={getInvitedGroupId(code)}
        name={preview.name}
        group
        size="big"
        src={preview.pictureUrl || undefined}
      />
      <h1>
        <bdi>{preview.name || strings.group}</bdi>
      </h1>
      <p className="muted">{strings.invitedTo(preview.memberCount)}</p>
      {preview.encrypted === true && <p className="muted">{strings.encrypted}</p>}
    </div>
  );
}

function GuestForm({ auth, code, onJoined }: InvitePageProps): ReactNode {
  const id = useId();
  const [problem, setError] = useState<string | undefined>(undefined);
  const join = async (e: SubmitEvent<HTMLFormElement>): Promise<void> => {
    e.preventDefault();
    const displayName = readField(e.currentTarget, 'displayName').trim();
    try {
      onJoined(await auth.joinAsGuest({ invitation: code, displayName }));
    } catch (error) {
      setError(describeReason(getReason(error)));
    }
  };
  return (
    <form className="gate-guest" onSubmit={(e) => void join(e)}>
      <div className="field">
        <label htmlFor={id}>{strings.yourName}</label>
        <input
          id={id}
          className="input"
          name="displayName"
          autoComplete="name"
          dir="auto"
          maxLength={100}
          required
          aria-describedby={`${id}-note`}
        />
        <p
          id={`${id}-note`}
          className={problem === undefined ? 'note' : 'error'}
          role={problem === undefined ? undefined : 'alert'}
        >
          {problem ?? strings.guestNote}
        </p>
      </div>
      <button type="submit" className="button outline">
        {strings.joinAsGuest}
      </button>
    </form>
  );
}
