/** The fields and choices of the first sign-in step. */
import { type Action, type getEmailCheck, suggestUsername } from '@parley/sdk/internal';
import type { TextInputProps } from 'react-native';
import { LegalLinks } from '../account/legal-links.tsx';
import { strings } from '../i18n/strings.ts';
import { Button, Field } from '../ui/controls.tsx';
import { Banner } from '../ui/screen.tsx';
import type { Destination } from './open-server.ts';
import { Step } from './step.tsx';

export type Mode = 'sign-in' | 'sign-up' | 'guest';
export type Values = Record<
  'displayName' | 'username' | 'password' | 'email' | 'inviteCode',
  string
>;

interface SignInFormProps extends Destination {
  readonly mode: Mode;
  readonly values: Values;
  readonly inviteCode: string;
  readonly isImported: boolean;
  readonly emailCheck: ReturnType<typeof getEmailCheck>;
  readonly action: Action<string>;
  readonly setValues: (change: (now: Values) => Values) => void;
  readonly onEdit: (before: string, text: string) => void;
  readonly show: (mode: Mode) => void;
  readonly submit: () => void;
  readonly openProvider: () => void;
  readonly onForgot: () => void;
  readonly onBack: () => void;
}

function allowsSignUp({ server, link }: Destination): boolean {
  return server.policy.mode !== 'closed' || link.inviteCode !== undefined;
}

function needsCode({ server, link }: Destination): boolean {
  return server.policy.mode === 'invite' && link.inviteCode === undefined;
}

export function getInitialMode(destination: Destination): Mode {
  const isNew = destination.link.isInvitation || destination.server.policy.isFirst;
  return isNew && allowsSignUp(destination) ? 'sign-up' : 'sign-in';
}

export function SignInForm(props: SignInFormProps) {
  const { server, group, mode, isImported, action, show, submit, openProvider } = props;
  const { url, policy } = server;
  const canSignUp = allowsSignUp(props);
  const name = server.name || 'Parley';
  const hasForm = policy.passwords || mode === 'guest';
  const isSignUp = hasForm && mode === 'sign-up';
  const providerLabel = policy.provider ? strings.signInWith(policy.provider) : strings.signInSso;
  const labels = {
    'sign-in': strings.signIn,
    'sign-up': isImported ? strings.setPassword : strings.createAccount,
    guest: strings.joinAsGuest,
  };
  const allowsGuests = group && policy.hasGuests && !group.encrypted && !group.accountsOnly;
  const guestButton = allowsGuests && mode !== 'guest' && (
    <Button label={strings.joinAsGuest} onPress={() => show('guest')} />
  );
  // Most guests have no invitation code, so their choice comes before the form that needs one.
  const isGuestFirst = isSignUp && needsCode(props);
  return (
    <Step
      title={group?.name || (isSignUp ? strings.welcomeAboard(name) : strings.signInTitle(name))}
      url={url}
      hint={group && strings.invitedTo(group.memberCount, server.isTeam)}
      action={action}
      submit={hasForm ? labels[mode] : providerLabel}
      onSubmit={hasForm ? submit : openProvider}
      onBack={mode === 'guest' ? () => show(getInitialMode(props)) : props.onBack}
      footer={
        <>
          {policy.provider !== undefined && policy.passwords && mode !== 'guest' && (
            <Button label={providerLabel} onPress={openProvider} />
          )}
          {hasForm && mode === 'sign-in' && (
            <Button label={strings.forgotPassword} onPress={props.onForgot} />
          )}
          {hasForm && mode !== 'sign-in' && (
            <Button label={strings.haveAccount} onPress={() => show('sign-in')} />
          )}
          {policy.passwords && canSignUp && mode === 'sign-in' && (
            <Button label={strings.createAnAccount} onPress={() => show('sign-up')} />
          )}
          {!isGuestFirst && guestButton}
          {!canSignUp && mode === 'sign-in' && <Banner text={strings.signupClosed} />}
          <LegalLinks server={server} />
        </>
      }
    >
      {isGuestFirst && guestButton}
      <Fields {...props} />
    </Step>
  );
}

function Fields(props: SignInFormProps) {
  const { problem, mode, values, inviteCode, isImported, emailCheck, setValues, submit } = props;
  const { policy } = props.server;
  const isSignUp = policy.passwords && mode === 'sign-up';
  const field = (key: keyof Values, label: string, more: TextInputProps & { note?: string }) => (
    <Field
      label={label}
      value={values[key]}
      onChangeText={(text) => {
        setValues((now) => changeValue(now, key, text));
        // The name field shortens its text, which would damage a link.
        if (key !== 'password' && key !== 'displayName') props.onEdit(values[key], text);
      }}
      {...more}
    />
  );
  const emailNote =
    emailCheck === 'domains'
      ? strings.emailOf(policy.signupDomains.join(', '))
      : strings.emailNotes[emailCheck ?? 'optional'];
  return (
    <>
      {problem !== undefined && <Banner text={problem} />}
      {isSignUp && policy.hasUnclaimed && !isImported && <Banner text={strings.importNotice} />}
      {isSignUp && policy.check === 'approval' && inviteCode === '' && (
        <Banner text={strings.approvalNotice} />
      )}
      {isSignUp &&
        needsCode(props) &&
        field('inviteCode', strings.invitationCode, {
          note: policy.isFirst ? strings.noAccountsNotice : strings.inviteOnlyNotice,
        })}
      {((isSignUp && !isImported) || mode === 'guest') &&
        field('displayName', strings.yourName, {
          autoComplete: 'name',
          autoCapitalize: 'words',
          maxLength: 100,
          ...(mode === 'guest' && { note: strings.guestNote, onSubmitEditing: submit }),
        })}
      {isSignUp &&
        !isImported &&
        (policy.emails || emailCheck !== undefined) &&
        field('email', strings.emailAddress, {
          autoComplete: 'email',
          inputMode: 'email',
          note: emailNote,
        })}
      {policy.passwords && mode !== 'guest' && (
        <>
          {field('username', isSignUp ? strings.username : strings.usernameOrEmailAddress, {
            autoComplete: 'username',
            editable: !(isSignUp && isImported),
          })}
          {field('password', strings.password, {
            autoComplete: isSignUp ? 'new-password' : 'current-password',
            secureTextEntry: true,
            onSubmitEditing: submit,
            ...(isSignUp && { note: strings.passwordNote }),
          })}
        </>
      )}
    </>
  );
}

/** The username follows the name until the user edits it. */
function changeValue(values: Values, key: keyof Values, text: string): Values {
  const follows = key === 'displayName' && values.username === suggestUsername(values.displayName);
  return { ...values, [key]: text, ...(follows && { username: suggestUsername(text) }) };
}
