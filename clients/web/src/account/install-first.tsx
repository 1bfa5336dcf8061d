/**
 * Suggests installing the app before sign-up. On iOS, the Home Screen app does not share Safari's storage, so it would
 * otherwise need a second sign-in and linking.
 */
import { type ReactNode, useState } from 'react';
import { strings } from '../i18n/strings.ts';

export function InstallFirst({ isInvited }: { readonly isInvited: boolean }): ReactNode {
  const [isCopied, setCopied] = useState(false);
  const text = strings.installBeforeSignUp;
  // The installed app starts at the root, without the invitation.
  const copy = (): void =>
    void navigator.clipboard.writeText(location.href).then(
      () => setCopied(true),
      () => setCopied(false),
    );
  return (
    <details className="gate-notice install-first">
      <summary>{text.title}</summary>
      <p>{text.why}</p>
      <ol>
        {isInvited && (
          <li>
            <button type="button" className="link-button" onClick={copy}>
              {isCopied ? text.copied : strings.copyInvite}
            </button>
          </li>
        )}
        <li>{text.add}</li>
        <li>{isInvited ? text.paste : text.open}</li>
      </ol>
    </details>
  );
}
