/** Lists the current members of a mentioned user group. */
import { listUserGroups } from '@parley/sdk';
import { isolate } from '@parley/sdk/portable/i18n/catalog';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useCallback } from 'react';
import { FlagAvatar } from '../art/flag.tsx';
import { Sheet } from '../ui/sheet.tsx';
import { useName } from '../names/use-title.ts';
import { getLanguage, strings } from '../i18n/strings.ts';
import { useRequest } from '../ui/use-request.ts';
import { ErrorMessage } from '../ui/error-message.tsx';

export interface UserGroupSheetProps {
  readonly userGroupId: string;
  /** The text of the mention. */
  readonly written: string;
  readonly close: () => void;
}

export function UserGroupSheet({ userGroupId, written, close }: UserGroupSheetProps): ReactNode {
  const client = useClient();
  const { value, errorText, isCurrent } = useRequest(
    useCallback(() => listUserGroups(client, [userGroupId]), [client, userGroupId]),
  );
  const group = value?.[0];
  return (
    <Sheet
      title={isolate(group === undefined ? written : `@${group.handle}`, getLanguage())}
      close={close}
    >
      <div className="sheet-body" aria-busy={!isCurrent}>
        {isCurrent && !group && <ErrorMessage text={errorText ?? strings.userGroupDeleted} />}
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
