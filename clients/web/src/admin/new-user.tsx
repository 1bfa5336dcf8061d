/** Creates an account on behalf of another user, along with a password to pass on to them. */
import { type ReactNode, useState } from 'react';
import type { CreateUserResponse } from './contract.ts';
import { useAdmin } from './admin-client.ts';
import { ActionButton, TextField, OneTimeSecret, Section } from './components.tsx';
import { adminStrings } from './admin-strings.ts';
import { useDraft } from './use-draft.ts';

export function NewUser({ onChange }: { onChange: () => void }): ReactNode {
  const operator = useAdmin();
  const [isOpen, setIsOpen] = useState(false);
  const [username, setUsername, clearUsername] = useDraft('');
  const [displayName, setDisplayName, clearDisplayName] = useDraft('');
  const [made, setMade] = useState<CreateUserResponse | undefined>(undefined);
  const make = async (): Promise<void> => {
    setMade(await operator.call('CreateUser', { username, displayName }));
    clearUsername();
    clearDisplayName();
    onChange();
  };
  if (!isOpen)
    return (
      <div className="admin-acts">
        <button type="button" className="button small" onClick={() => setIsOpen(true)}>
          {adminStrings.newAccount}
        </button>
      </div>
    );
  return (
    <Section title={adminStrings.newAccount}>
      <div className="admin-form">
        <TextField label={adminStrings.newUsername} value={username} onChange={setUsername} />
        <TextField label={adminStrings.newName} value={displayName} onChange={setDisplayName} />
        <ActionButton label={adminStrings.makeAccount} isMain act={make} />
      </div>
      {made !== undefined &&
        (made.password === undefined ? (
          <p role="status">{adminStrings.signsInThere(made.username)}</p>
        ) : (
          <OneTimeSecret title={adminStrings.passwordOf(made.username)} text={made.password} />
        ))}
    </Section>
  );
}
