/** Lists the current members of a mentioned user group. */
import { listUserGroups, type UserGroup } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useEffect, useState } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { Sheet } from '../ui/sheet.tsx';
import { useName } from '../chat/use-title.ts';
import { strings } from '../i18n/strings.ts';
import { describeReason, getReason } from '../text/reason-text.ts';

export interface UserGroupSheetProps {
  readonly userGroupId: string;
  /** The text of the mention. */
  readonly written: string;
  readonly close: () => void;
}

export function UserGroupSheet({ userGroupId, written, close }: UserGroupSheetProps): ReactNode {
  const client = useClient();
  const [loaded, setLoaded] = useState<{ group?: UserGroup | undefined; error?: string }>();
  useEffect(() => {
    listUserGroups(client, [userGroupId]).then(
      ([group]) => setLoaded({ group }),
      (error: unknown) => setLoaded({ error: describeReason(getReason(error)) }),
    );
  }, [client, userGroupId]);
  const { group, error } = loaded ?? {};
  return (
    <Sheet title={group === undefined ? written : `@${group.handle}`} close={close}>
      <div className="sheet-body" aria-busy={loaded === undefined}>
        {loaded !== undefined && group === undefined && (
          <p className="error" role="alert">
            {error ?? strings.userGroupDeleted}
          </p>
        )}
        {group !== undefined && (
          <p className="note" dir="auto">
            {group.name !== undefined && `${group.name} · `}
            {strings.userGroupNote}
          </p>
        )}
        <ul className="card-list">
          {group?.userIds?.map((userId) => (
            <MemberItem key={userId} userId={userId} />
          ))}
        </ul>
      </div>
    </Sheet>
  );
}

function MemberItem({ userId }: { userId: string }): ReactNode {
  const name = useName(userId) || strings.someone;
  return (
    <li className="person">
      <FlagAvatar id={userId} name={name} size="small" />
      <span className="name clip" dir="auto">
        {name}
      </span>
    </li>
  );
}
