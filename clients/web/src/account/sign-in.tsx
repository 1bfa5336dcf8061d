/** A combined sign-in and sign-up form. Errors are shown inline, and fields keep their text. */
import type { User } from '@parley/sdk';
import type { Auth } from '@parley/sdk/auth';
import { lazy, type ReactNode, Suspense, useRef, useState } from 'react';
import { flushSync } from 'react-dom';
import { Brand } from '../art/brand.tsx';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { strings } from '../i18n/strings.ts';
import { suggestUsername, getEmailCheck, type SignupPolicy } from '@parley/sdk/internal';
import { type SignInValues, validateForm, type FormError, toFormError } from './form-validation.ts';
import { Field } from '@parley/react/internal/ui/field.tsx';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { describeError } from '@parley/react/internal/text/reason-text.ts';
import { LegalLinks } from '../workspace/legal-links.tsx';
import { useWorkspace } from '../workspace/workspace.ts';
import { getPlatform, isAppInstalled } from './install-offer.ts';
import { SignInAlternatives } from './sign-in-alternatives.tsx';

/** Only servers with SSO need this code. A placeholder reserves its space, so that the form does not move during a click. */
const ProviderButton = lazy(async () => {
  const { ProviderButton: button } = await import('./provider-button.tsx');
  return { default: button };
});

const InstallFirst = lazy(async () => ({
  default: (await import('./install-first.tsx')).InstallFirst,
}));

export interface SignInProps {
  readonly auth: Auth;
  /** Explains why a previously signed-in user is back on this page. */
  readonly notice?: string | undefined;
  readonly username?: string | undefined;
  readonly terms: SignupPolicy;
  /** The invitation code from the page's URL. */
  readonly invite?: string | undefined;
  /** The address that the invitation was emailed to. */
  readonly email?: string | undefined;
  /** True if the invitation is for an existing account that already has a name and messages. */
  readonly isAwaited?: boolean;
  /** Opens the sign-up form first, unless sign-up is closed. */
  readonly prefersSignUp: boolean;
  /** Replaces the logo and the title. */
  readonly heading?: ReactNode;
  readonly footer?: ReactNode;
  /** Opens an invitation that the user has entered. */
  readonly openLink: (link: string) => void;
  /** Opens the forgotten password flow. */
  readonly forgotten: () => void;
  readonly onSubmit: (entry: SignInValues) => Promise<void>;
  /** Called after a sign-in with a passkey. */
  readonly onSignedIn: (user: User) => void;
}

export function SignIn(props: SignInProps): ReactNode {
  return props.terms.passwords ? <PasswordSignIn {...props} /> : <SsoSignIn {...props} />;
}

/** The page shown when passwords are disabled. */
function SsoSignIn(props: SignInProps): ReactNode {
  return (
    <main className="gate">
      <div className="gate-main">
        <div className="gate-card">
          <Heading {...props} isNew={false} />
          <SsoButton {...props} isAlone />
          {props.footer}
          <LegalLinks />
        </div>
      </div>
    </main>
  );
}

function SsoButton({
  auth,
  terms,
  invite,
  openLink,
  isAlone,
}: SignInProps & { readonly isAlone: boolean }): ReactNode {
  const { provider } = terms;
  if (provider === undefined) return null;
  const placeholder = (
    <>
      {!isAlone && <p className="gate-or">{strings.or}</p>}
      <span className="button outline" />
    </>
  );
  return (
    <Suspense fallback={placeholder}>
      <ProviderButton {...{ auth, invite, openLink, isAlone }} name={provider} />
    </Suspense>
  );
}

function PasswordSignIn(props: SignInProps): ReactNode {
  const { terms, invite } = props;
  const [mode, setMode] = useState<SignInValues['mode']>(() => getInitialMode(props));
  const [needsCode, setNeedsCode] = useState(terms.mode === 'invite' && invite === undefined);
  const {
    submit,
    isBusy,
    error: formError,
    setError: setFormError,
  } = useAction((error): FormError => ({ text: describeError(error) }));
  const form = useRef<HTMLFormElement>(null);
  const suggested = useRef('');
  const isNew = mode === 'sign-up';
  const isAwaited = isNew && props.isAwaited === true;
  const checkNote = isAwaited ? undefined : getEmailNote(props, invite !== undefined && !needsCode);

  const enter = async (fields: HTMLFormElement): Promise<void> => {
    const parser = mayHoldInvitation(fields) ? await import('./entered-invitation.ts') : undefined;
    const { link, error, ...codes } = parser?.readFormInvitation(fields) ?? {};
    if (link) return props.openLink(link);
    const entry = { ...readForm(fields, mode, terms, checkNote === undefined), ...codes };
    let found = error ?? validateForm(entry);
    try {
      if (found === undefined) await props.onSubmit(entry);
    } catch (rejection) {
      found = toFormError(rejection, entry);
      if (found.field === 'inviteCode' && parser && entry.inviteCode)
        found = await parser.explainRejection(found, entry.inviteCode);
    }
    // The code field must be rendered before it can be focused.
    flushSync(() => {
      setFormError(found);
      if (found?.field === 'inviteCode') setNeedsCode(true);
    });
    if (found !== undefined) focusField(form.current, found.field);
  };
  const fillUsername = ({ elements }: HTMLFormElement, edited: EventTarget): void => {
    const field = elements.namedItem('username') as HTMLInputElement;
    const { name, value } = edited as HTMLInputElement;
    if (name === 'displayName' && field.value === suggested.current)
      field.value = suggested.current = suggestUsername(value);
  };
  const swap = (): void => {
    const code = form.current && readField(form.current, 'inviteCode');
    if (code) void import('./entered-invitation.ts').then((parser) => parser.rememberGroup(code));
    // The other form's fields must be rendered before one of them can be focused.
    flushSync(() => {
      setMode(isNew ? 'sign-in' : 'sign-up');
      setFormError(undefined);
    });
    form.current?.querySelector('input')?.focus();
  };

  return (
    <main className="gate">
      <div className="gate-main">
        <form
          ref={form}
          className="gate-card"
          noValidate
          onInput={(e) => fillUsername(e.currentTarget, e.target)}
          onSubmit={submit(enter)}
        >
          <Heading {...props} isNew={isNew} />
          <Fields
            emailNote={
              isNew
                ? (checkNote ?? (terms.emails ? strings.emailNotes.optional : undefined))
                : undefined
            }
            isNew={isNew}
            isAwaited={isAwaited}
            username={props.username}
            email={props.email}
            error={formError}
            invite={isNew ? (invite ?? (needsCode ? '' : undefined)) : undefined}
            hidesCode={!needsCode}
          />
          {formError !== undefined && formError.field === undefined && (
            <p className="error" role="alert">
              {formError.text}
            </p>
          )}
          {!isNew && <SignInAlternatives {...props} onError={setFormError} />}
          <button className="button primary" type="submit" aria-disabled={isBusy}>
            {isAwaited ? strings.setPassword : isNew ? strings.createAccount : strings.signIn}
          </button>
          <SsoButton {...props} isAlone={false} />
          <ModeSwitch
            isNew={isNew}
            isAwaited={isAwaited}
            isClosed={terms.mode === 'closed'}
            onSwitch={swap}
          />
          {props.footer}
          <LegalLinks />
        </form>
      </div>
    </main>
  );
}

function Heading(props: SignInProps & { readonly isNew: boolean }): ReactNode {
  const { heading, isNew, notice, terms } = props;
  const name = useWorkspace().name || 'Parley';
  const lacksCode = isNew && terms.mode === 'invite' && props.invite === undefined;
  // The installed app could not continue with a group's link or an imported account's invitation.
  const isOrdinarySignUp = isNew && heading === undefined && props.isAwaited !== true;
  return (
    <>
      <div className="gate-brand">
        {heading ?? (
          <>
            <Brand />
            <h1>{isNew ? strings.welcomeAboard(name) : strings.signInTitle(name)}</h1>
            {isNew && !lacksCode && (
              <p>{props.isAwaited === true ? strings.awaited : getIntroText(terms)}</p>
            )}
          </>
        )}
        {notice !== undefined && <p role="status">{notice}</p>}
      </div>
      {(heading !== undefined || props.invite !== undefined || props.prefersSignUp) &&
        getPlatform() !== 'desktop' && (
          <p className="gate-swap">
            <a href={`parley://invitation?url=${encodeURIComponent(location.href)}`}>
              {strings.openInApp}
            </a>
          </p>
        )}
      {isNew && terms.hasUnclaimed && props.isAwaited !== true && (
        <p className="gate-notice">{strings.importNotice}</p>
      )}
      {isOrdinarySignUp && isSecureContext && getPlatform() === 'ios' && !isAppInstalled() && (
        <Suspense fallback={<p className="gate-notice">{'\u00a0'}</p>}>
          <InstallFirst isInvited={props.invite !== undefined} />
        </Suspense>
      )}
      {lacksCode && (
        <p className="gate-notice">
          {terms.isFirst ? strings.noAccountsNotice : strings.inviteOnlyNotice}
        </p>
      )}
      {isNew && terms.check === 'approval' && props.invite === undefined && (
        <p className="gate-notice">{strings.approvalNotice}</p>
      )}
    </>
  );
}

/** Returns undefined unless the address is verified before the account is created. */
function getEmailNote({ terms, email }: SignInProps, isInvited: boolean): string | undefined {
  const check = getEmailCheck(terms, isInvited, email);
  if (check === 'domains') return strings.emailOf(terms.signupDomains.join(` ${strings.or} `));
  return check && strings.emailNotes[check];
}

function getIntroText({ isFirst }: SignupPolicy): string {
  return isFirst ? strings.youAreFirst : strings.makeAccount;
}

interface ModeSwitchProps {
  readonly isNew: boolean;
  readonly isAwaited: boolean;
  readonly isClosed: boolean;
  readonly onSwitch: () => void;
}

function ModeSwitch({ isNew, isAwaited, isClosed, onSwitch }: ModeSwitchProps): ReactNode {
  if (!isNew && isClosed) {
    return (
      <p className="gate-swap">
        {strings.newHere} {strings.reasons['SIGNUP_CLOSED']}
      </p>
    );
  }
  return (
    <p className="gate-swap">
      {isAwaited ? strings.havePassword : isNew ? strings.haveAccount : strings.newHere}{' '}
      <button type="button" className="link-button" onClick={onSwitch}>
        {isNew ? strings.signIn : strings.createAnAccount}
      </button>
    </p>
  );
}

interface FieldsProps {
  /** Undefined if the form has no email field. */
  readonly emailNote: string | undefined;
  readonly isNew: boolean;
  readonly isAwaited: boolean;
  /** The value of the invitation code field, or undefined if the form has no code. */
  readonly invite: string | undefined;
  /** A code from a link stays hidden unless the server rejects it. */
  readonly hidesCode: boolean;
  readonly username: string | undefined;
  readonly email: string | undefined;
  readonly error: FormError | undefined;
}

function Fields(props: FieldsProps): ReactNode {
  const { emailNote, isNew, isAwaited, invite, hidesCode, username, error: formError } = props;
  const getError = (field: FormError['field']): string | undefined =>
    formError?.field === field ? formError?.text : undefined;
  return (
    <>
      {invite !== undefined && hidesCode && (
        <input type="hidden" name="inviteCode" value={invite} />
      )}
      {invite !== undefined && !hidesCode && (
        <Field
          label={strings.invitationCode}
          name="inviteCode"
          autoComplete="off"
          defaultValue={invite}
          error={getError('inviteCode')}
          note={invite === '' ? strings.invitationNote : undefined}
          isFirst={invite === ''}
        />
      )}
      {isNew && !isAwaited && (
        <Field
          label={strings.yourName}
          name="displayName"
          autoComplete="name"
          isFirst={invite !== ''}
        />
      )}
      {emailNote !== undefined && (
        <Field
          label={strings.emailAddress}
          name="email"
          type="email"
          autoComplete="email"
          defaultValue={props.email}
          note={emailNote}
          error={getError('email')}
        />
      )}
      <Field
        key={String(isAwaited)}
        label={isNew ? strings.username : strings.usernameOrEmailAddress}
        name="username"
        autoComplete="username"
        defaultValue={username}
        error={getError('username')}
        note={isNew && !isAwaited ? strings.usernameNote : undefined}
        isFirst={!isNew}
        isFixed={isAwaited}
      />
      <Field
        label={strings.password}
        name="password"
        type="password"
        autoComplete={isNew ? 'new-password' : 'current-password'}
        error={getError('password')}
        note={isNew ? strings.passwordNote : undefined}
        isFirst={isAwaited}
      />
    </>
  );
}

/** Invited users and the server's first user do not have an account to sign in to yet. */
function getInitialMode({ terms, invite, prefersSignUp }: SignInProps): SignInValues['mode'] {
  if (invite !== undefined) return 'sign-up';
  return (terms.isFirst || prefersSignUp) && terms.mode !== 'closed' ? 'sign-up' : 'sign-in';
}

function readForm(
  form: HTMLFormElement,
  mode: SignInValues['mode'],
  terms: SignupPolicy,
  isEmailOptional: boolean,
): SignInValues {
  // With a sign-up check, either field may stay empty, and the server reports what is missing.
  const has = (name: string): boolean =>
    form.elements.namedItem(name) !== null &&
    (terms.check === undefined || readField(form, name).trim() !== '');
  const email = has('email') ? readField(form, 'email').trim() : undefined;
  return {
    mode,
    username: readField(form, 'username').trim().toLowerCase(),
    password: readField(form, 'password'),
    displayName: readField(form, 'displayName').trim(),
    ...(isEmailOptional ? { optionalEmail: email || undefined } : { email }),
    inviteCode: has('inviteCode') ? readField(form, 'inviteCode').trim() : undefined,
  };
}

function mayHoldInvitation(form: HTMLFormElement): boolean {
  const isLong = (name: string): boolean => readField(form, name).length > 25;
  return readField(form, 'inviteCode') !== '' || ['username', 'displayName', 'email'].some(isLong);
}

function focusField(form: HTMLFormElement | null, name: string | undefined): void {
  if (form === null) return;
  const field = form.elements.namedItem(name ?? 'password');
  if (field instanceof HTMLInputElement) field.focus();
}
