/** The part of Details that changes a group's topic, visibility and archive state. */
import { type Conversation, previewChannel, setDefaultChannel } from '@parley/sdk';
import { useClient, useInfo, useMe } from '@parley/sdk/react';
import { type ReactNode, type SubmitEvent, useCallback, useState } from 'react';
import { InlineConfirm } from '@parley/react/internal/ui/inline-confirm.tsx';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { useHasFeature } from '@parley/react/internal/chat/use-feature.ts';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { strings } from '../i18n/strings.ts';
import { ActionRow } from '@parley/react/internal/ui/action-row.tsx';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { describeChannelError } from '@parley/react/internal/channels/channel-errors.ts';
import { TopicField } from './new-channel.tsx';
import { useRequest } from '@parley/react/internal/ui/use-request.tsx';
import { canManage, hasRight } from '@parley/react/internal/info/roles.ts';
import { useRestrictions } from '@parley/react/internal/channels/use-restrictions.ts';

interface ChannelProps {
  readonly conversation: Conversation;
}

export function ChannelActions({ conversation }: ChannelProps): ReactNode {
  const info = useInfo(conversation);
  const me = useMe();
  const { channel, archivedForAll, role, encrypted, closed, onServer } = info;
  const { denied = [] } = useRestrictions(role === 'owner' && !channel);
  const canPublish = useHasFeature()('channels') && !denied.includes('create_channels');
  const [open, setOpen] = useState<'topic' | 'visibility' | 'archive'>();
  const [problem, setProblem] = useState<string>();
  const makePrivate =
    useLayout() === 'workspace' ? strings.makeChannelPrivate : strings.makePrivate;
  const isManager = canManage(info, me);
  const isEditable = !encrypted && !archivedForAll && hasRight(info, me, 'membersCanSetTopic');
  if (closed || !onServer || !(isManager || isEditable)) return null;
  const close = (): void => setOpen(undefined);
  const update = (change: Parameters<Conversation['update']>[0]): void => {
    close();
    setProblem(undefined);
    const nameTaken = archivedForAll ? strings.channelNameReused : strings.channelNameTaken;
    conversation
      .update(change)
      .catch((error: unknown) => setProblem(describeChannelError(error, nameTaken)));
  };
  const visibility = channel ? makePrivate : strings.makePublic;
  if (open === 'visibility')
    return (
      <InlineConfirm
        question={`${visibility}?`}
        follows={channel ? strings.makePrivateMore : strings.makePublicMore}
        yes={strings.changeVisibility}
        onCancel={close}
        onConfirm={() => update({ channel: !channel })}
      />
    );
  if (open === 'archive')
    return (
      <InlineConfirm
        question={`${strings.archiveForAll}?`}
        follows={strings.archiveForAllMore}
        yes={strings.archive}
        onCancel={close}
        onConfirm={() => update({ archived: true })}
      />
    );
  return (
    <>
      <div className="card-list">
        {isEditable && (
          <ActionRow icon="edit" label={strings.editTopic} onClick={() => setOpen('topic')} />
        )}
        {role === 'owner' && (channel || (isEditable && canPublish)) && (
          <ActionRow icon="hash" label={visibility} onClick={() => setOpen('visibility')} />
        )}
        {isManager && (
          <ActionRow
            icon="archive"
            label={archivedForAll ? strings.unarchiveForAll : strings.archiveForAll}
            onClick={() => (archivedForAll ? update({ archived: false }) : setOpen('archive'))}
          />
        )}
      </div>
      <Problem text={problem} />
      {open === 'topic' && <TopicSheet conversation={conversation} onClose={close} />}
    </>
  );
}

export function ChannelSwitches({ conversation }: ChannelProps): ReactNode {
  const client = useClient();
  const info = useInfo(conversation);
  const me = useMe();
  const { id, settings } = info;
  const isServerAdmin = me.role === 'admin';
  const [problem, setProblem] = useState<string>();
  const { value, reload } = useRequest(
    useCallback(
      async () => (isServerAdmin ? previewChannel(client, id) : undefined),
      [client, id, isServerAdmin],
    ),
  );
  const rights = [
    ['membersCanPin', strings.membersCanPin, strings.membersCanPinNote],
    ['membersCanSetTopic', strings.membersCanSetTopic, strings.membersCanSetTopicNote],
  ] as const;
  const report = (change: Promise<void>): void => {
    setProblem(undefined);
    change.catch((error: unknown) => setProblem(describeChannelError(error)));
  };
  return (
    <>
      {canManage(info, me) && (
        <SettingSwitch
          label={strings.announcementOnly}
          note={strings.announcementOnlyNote}
          isOn={settings.send === 'admins'}
          onChange={(isOn) =>
            report(
              conversation.update({ settings: { ...settings, send: isOn ? 'admins' : 'all' } }),
            )
          }
        />
      )}
      {canManage(info, me) &&
        settings.send !== 'admins' &&
        rights.map(([right, label, note]) => (
          <SettingSwitch
            key={right}
            label={label}
            note={note}
            isOn={info[right] === true}
            onChange={(isOn) => report(conversation.update({ [right]: isOn }))}
          />
        ))}
      {value && (
        <SettingSwitch
          label={strings.defaultChannel}
          note={strings.defaultChannelNote}
          isOn={value.channel.isDefault === true}
          onChange={(isOn) => report(setDefaultChannel(client, id, isOn).then(reload))}
        />
      )}
      {isServerAdmin && info.role === 'member' && <p className="note">{strings.managesAsAdmin}</p>}
      <Problem text={problem} />
    </>
  );
}

function TopicSheet({
  conversation,
  onClose,
}: ChannelProps & { readonly onClose: () => void }): ReactNode {
  const [problem, setProblem] = useState<string>();
  const save = (e: SubmitEvent<HTMLFormElement>): void => {
    e.preventDefault();
    conversation
      .update({ topic: readField(e.currentTarget, 'topic') })
      .then(onClose, (error: unknown) => setProblem(describeChannelError(error)));
  };
  return (
    <Sheet title={strings.editTopic} close={onClose}>
      <form className="sheet-body" onSubmit={save}>
        <TopicField topic={conversation.info.get().topic} />
        <Problem text={problem} />
        <button type="submit" className="button primary">
          {strings.save}
        </button>
      </form>
    </Sheet>
  );
}

function Problem({ text }: { readonly text: string | undefined }): ReactNode {
  return (
    text && (
      <p className="error" role="alert">
        {text}
      </p>
    )
  );
}
