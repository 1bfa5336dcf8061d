/** Offers to open an invitation that belongs to another server. This server never receives it. */
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { AuthForm } from './auth-form.tsx';

export function OtherServer(props: {
  readonly link: string;
  readonly onBack: () => void;
}): ReactNode {
  return (
    <AuthForm
      title={strings.invitation}
      text={strings.invitationElsewhere(new URL(props.link).host)}
      act={strings.openLink}
      submit={async () => location.assign(props.link)}
      onBack={props.onBack}
    />
  );
}
