/** Queues sign-up links for typed or pasted addresses. Addresses that the server skipped stay in the field. */
import type { Conversation } from '@parley/sdk';
import { mailGroupInvites } from '@parley/sdk/internal';
import { type ReactNode, useId, useState } from 'react';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { getErrorText, useAdmin } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { ErrorMessage } from './components.tsx';
import type { MailedInvite } from './contract.ts';

const TTL_MS = 30 * 86_400_000;

interface InviteByEmailProps {
  /** The group that the links also join. */
  readonly group?: Conversation | undefined;
  readonly onSent?: () => void;
}

export function InviteByEmail({ group, onSent }: InviteByEmailProps): ReactNode {
  const admin = useAdmin();
  const id = useId();
  const [text, setText] = useState('');
  const [results, setResults] = useState<readonly MailedInvite[]>([]);
  const { submit, isBusy, error } = useAction(getErrorText);
  const send = async (): Promise<void> => {
    const request = {
      language: document.documentElement.lang,
      emails: [text],
      queue: true,
      ttlMs: TTL_MS,
    };
    setResults([]);
    const invites =
      group === undefined
        ? (await admin.call('MailInvites', request)).invites
        : await mailGroupInvites(group, request.emails, {
            ttlMs: TTL_MS,
            mail: (emails, groupCode) =>
              admin.call('MailInvites', { ...request, emails, groupCode, allowPartial: true }),
            describeError: getErrorText,
          });
    setResults(invites);
    setText(
      invites.flatMap(({ email, trouble }) => (trouble === undefined ? [] : [email])).join('\n'),
    );
  };
  const queued = results.filter(({ trouble }) => trouble === undefined).length;
  return (
    <form className="admin-fields invite-by-email" onSubmit={submit(() => send().finally(onSent))}>
      <div className="admin-form">
        <div className="field">
          <label htmlFor={id}>{adminStrings.inviteAddresses}</label>
          <textarea
            id={id}
            className="input"
            rows={2}
            required
            readOnly={isBusy}
            inputMode="email"
            autoCapitalize="none"
            spellCheck={false}
            placeholder="ana@example.org, bob@example.org"
            value={text}
            onChange={(e) => setText(e.target.value)}
          />
        </div>
        <button type="submit" className="button primary" aria-disabled={isBusy}>
          {adminStrings.sendInvites}
        </button>
      </div>
      <p role="status">
        {queued > 0 &&
          (onSent ? adminStrings.invitesQueued : adminStrings.invitesQueuedInDialog)(queued)}
      </p>
      {results.map(({ email, trouble }) => (
        <ErrorMessage key={email} text={trouble && `${email}: ${trouble}`} />
      ))}
      <ErrorMessage text={error} />
    </form>
  );
}
