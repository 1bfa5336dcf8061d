/** The operator's terms of service and privacy policy. */
import type { ReactNode } from 'react';
import { strings } from '../i18n/strings.ts';
import { useWorkspace } from './workspace.ts';

export function LegalLinks({ isSignedIn }: { readonly isSignedIn?: boolean }): ReactNode {
  const { termsUrl, privacyUrl } = useWorkspace();
  return (
    (termsUrl || privacyUrl) && (
      <p className="gate-swap legal">
        {!isSignedIn && termsUrl && strings.termsConsent}
        {renderLink(termsUrl, strings.termsOfService)}
        {renderLink(privacyUrl, strings.privacyPolicy)}
      </p>
    )
  );
}

function renderLink(url: string | undefined, text: string): ReactNode {
  return (
    url && (
      <a href={url} target="_blank" rel="noreferrer">
        {text}
      </a>
    )
  );
}
