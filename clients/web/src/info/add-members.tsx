/** Adds users to a group. */
import type { Conversation, User } from '@parley/sdk';
import { useInfo } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { FooterButton, Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { PlainHttpNote } from '../account/https-note.tsx';
import { useMissingKeys } from '../encryption/use-missing-keys.ts';
import { strings } from '../i18n/strings.ts';
import type { ActionRunner } from './member-menu.tsx';
import { UserPicker } from './user-picker.tsx';

interface AddMembersProps {
  readonly conversation: Conversation;
  readonly without: ReadonlySet<string>;
  readonly runAction: ActionRunner;
  readonly onClose: () => void;
}

export function AddMembers(props: AddMembersProps): ReactNode {
  const [picked, setPicked] = useState<readonly User[]>([]);
  const { encrypted } = useInfo(props.conversation);
  const inTheWay = useMissingKeys(picked, encrypted);
  const missing = picked.length === 0 ? strings.choosePeopleFirst : inTheWay;
  const add = (): void => {
    if (missing !== undefined) return;
    props.onClose();
    const ids = picked.map((user) => user.userId);
    props.runAction(() => props.conversation.members.add(ids), ids);
  };
  return (
    <Sheet
      title={strings.addPeople}
      close={props.onClose}
      foot={
        <FooterButton missing={missing} onClick={add}>
          {strings.add}
        </FooterButton>
      }
    >
      <div className="sheet-body">
        <UserPicker picked={picked} onChange={setPicked} without={props.without} onDone={add} />
        {inTheWay !== undefined && <PlainHttpNote />}
      </div>
    </Sheet>
  );
}
