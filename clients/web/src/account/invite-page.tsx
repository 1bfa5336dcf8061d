/** The group invite page for signed-out users. They can join with an account or, if the link allows it, as a guest. */
import type { InvitePreview, User } from '@parley/sdk';
import { type ReactNode, useId, useState } from 'react';
import { PROFILE_TEXT_MAX } from '@parley/sdk/portable/limits';
import { WorkspaceLabel } from '../art/brand.tsx';
import { Flag } from '@parley/react/internal/art/flag.tsx';
import { getInvitationName, getInvitedGroupId } from '@parley/sdk/internal';
import { Splash } from '../art/splash.tsx';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { getReason, describeReason } from '@parley/react/internal/text/reason-text.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { strings } from '../i18n/strings.ts';
import { InsecurePageNote } from './https-note.tsx';
import type { SignInProps } from './sign-in.tsx';
import { useInvitation } from './use-invitation.ts';
import { LegalLinks } from '../workspace/legal-links.tsx';
import { useWorkspace } from '../workspace/workspace.ts';

export interface InvitePageProps {
  /** Importing the form here would split it out of the entry bundle, which compresses worse. */
  readonly SignIn: (props: SignInProps) => ReactNode;
  readonly form: SignInProps;
  readonly code: string;
  /** Leaves an invitation that could not be loaded. */
  readonly onDismiss: () => void;
  readonly onJoined: (guest: User) => void;
}

export function InvitePage(props: InvitePageProps): ReactNode {
  const { SignIn, form, code } = props;
  const { preview, error } = useInvitation(form.auth, code);
  const { isTeam = false, name, logoUrl } = useWorkspace();
  const [isGuest, setGuest] = useState(false);
  if (error !== undefined)
    return (
      <Card>
        <p role="alert">{error}</p>
        <button type="button" className="button primary" onClick={props.onDismiss}>
          {strings.notIn}
        </button>
      </Card>
    );
  if (preview === undefined) return <Splash />;
  const title = getInvitationName(preview, { isTeam, name });
  const heading = (
    <>
      {(title !== name || logoUrl) && <WorkspaceLabel />}
      <GroupPreview code={code} preview={{ ...preview, name: title }} isChannel={isTeam} />
    </>
  );
  const guestSwitch = (
    <p className="gate-swap">
      {preview.encrypted === true ? (
        strings.noGuestsHere
      ) : preview.accountsOnly === true ? (
        strings.guestLinkRequired
      ) : (
        <button type="button" className="link-button" onClick={() => setGuest(!isGuest)}>
          {isGuest ? strings.joinWithAccount : strings.joinAsGuest}
        </button>
      )}
    </p>
  );
  if (!isGuest)
    return <SignIn {...form} heading={heading} footer={form.terms.hasGuests && guestSwitch} />;
  return (
    <Card>
      {heading}
      <GuestForm {...props} />
      {guestSwitch}
      <LegalLinks />
    </Card>
  );
}

function Card({ children }: { readonly children: ReactNode }): ReactNode {
  return (
    <main className="gate">
      <div className="gate-main">
        <div className="gate-card">{children}</div>
      </div>
    </main>
  );
}

interface GroupPreviewProps {
  readonly code: string;
  readonly preview: InvitePreview;
  readonly isChannel: boolean;
}

export function GroupPreview({ code, preview, isChannel }: GroupPreviewProps): ReactNode {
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
      <p className="muted">{strings.invitedTo(preview.memberCount, isChannel)}</p>
      {preview.encrypted === true && <p className="muted">{strings.encrypted}</p>}
      {preview.encrypted === true && <InsecurePageNote />}
    </div>
  );
}

function describeGuestError(error: unknown): string {
  const reason = getReason(error);
  const minutes = Math.ceil(((error as { retryAfterMs?: number }).retryAfterMs ?? 0) / 60_000);
  if (reason === 'RATE_LIMITED' && minutes > 1) return strings.tooManyGuests(minutes);
  return reason === 'ROLE_REQUIRED' ? strings.guestLinkRequired : describeReason(reason);
}

function GuestForm({ form, code, onJoined }: InvitePageProps): ReactNode {
  const id = useId();
  const { submit, error: problem } = useAction(describeGuestError);
  const join = submit(async (fields) => {
    const displayName = readField(fields, 'displayName').trim();
    onJoined(await form.auth.joinAsGuest({ invitation: code, displayName }));
  });
  return (
    <form className="gate-guest" onSubmit={join}>
      <div className="field">
        <label htmlFor={id}>{strings.yourName}</label>
        <input
          id={id}
          className="input"
          name="displayName"
          autoComplete="name"
          dir="auto"
          maxLength={PROFILE_TEXT_MAX}
          required
          autoFocus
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
      <button type="submit" className="button primary">
        {strings.joinAsGuest}
      </button>
    </form>
  );
}
