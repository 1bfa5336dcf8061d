/** Shows the file storage usage and limit of a user or an application. */
import type { ReactNode } from 'react';
import type { ApplicationResponse, User } from './contract.ts';
import { useQuery, useAdmin } from './admin-client.ts';
import { ActionButton, TextField, Section, formatBytes, ErrorMessage } from './components.tsx';
import { adminStrings } from './admin-strings.ts';
import { translateSize } from './setting-units.ts';
import { useDraft } from './use-draft.ts';

export function UserQuota({ user: { userId: user } }: { user: User }): ReactNode {
  const operator = useAdmin();
  const [typed, setTyped, clearSaved] = useDraft('');
  const { answer, error, refetch } = useQuery('GetQuota', { user });
  const set = async (size: string): Promise<void> => {
    await operator.call('SetQuota', { user, size: translateSize(size, adminStrings.languageTag) });
    clearSaved();
    refetch();
  };
  const isOwn = answer?.own === true;
  return (
    <Section title={adminStrings.files}>
      <ErrorMessage text={error} onRetry={refetch} />
      {answer !== undefined && (
        <p>
          {adminStrings.quotaFacts(
            formatBytes(answer.usedBytes),
            formatBytes(answer.bytesMax),
            isOwn,
          )}
        </p>
      )}
      <div className="admin-form">
        <TextField label={adminStrings.quota} value={typed} onChange={setTyped} hint="50 GB" />
        <ActionButton label={adminStrings.save} act={() => set(typed)} />
        {isOwn && <ActionButton label={adminStrings.takeBack} act={() => set('default')} />}
      </div>
    </Section>
  );
}

export function ApplicationQuota({
  of,
  onChange,
}: {
  of: ApplicationResponse;
  onChange: () => void;
}): ReactNode {
  const operator = useAdmin();
  const [typed, setTyped, clearSaved] = useDraft('');
  const set = async (size: string): Promise<void> => {
    const storage = translateSize(size, adminStrings.languageTag);
    await operator.call('UpdateApplication', { name: of.application.name, storage });
    clearSaved();
    onChange();
  };
  return (
    <Section title={adminStrings.files}>
      <p>{describeStorage(of)}</p>
      <div className="admin-form">
        <TextField
          label={adminStrings.storageTotal}
          value={typed}
          onChange={setTyped}
          hint="50 GB"
        />
        <ActionButton label={adminStrings.setLimit} act={() => set(typed)} />
        {Boolean(of.storageBytesMax) && (
          <ActionButton label={adminStrings.removeLimit} act={() => set('0')} />
        )}
      </div>
    </Section>
  );
}

export function describeStorage({
  storageUsedBytes,
  storageBytesMax,
}: Pick<ApplicationResponse, 'storageUsedBytes' | 'storageBytesMax'>): string {
  const max = storageBytesMax ? formatBytes(storageBytesMax) : '';
  return adminStrings.storageFacts(formatBytes(storageUsedBytes), max);
}
