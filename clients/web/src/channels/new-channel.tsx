/** The dialog that creates a channel. */
import { createChannel } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { Sheet } from '@parley/react/internal/ui/sheet.tsx';
import { useHasFeature } from '@parley/sdk/internal';
import { NAME_CODE_POINTS_MAX, TOPIC_CODE_POINTS_MAX } from '@parley/sdk/portable/limits';
import { strings } from '../i18n/strings.ts';
import { readField } from '@parley/react/internal/text/form-text.ts';
import { describeChannelError } from '@parley/react/internal/channels/channel-errors.ts';
import { useAction } from '@parley/react/internal/ui/use-action.ts';
import { ErrorMessage } from '@parley/react/internal/ui/error-message.tsx';

interface NewChannelProps {
  readonly name: string;
  readonly onCreated: (id: string) => void;
  readonly onClose: () => void;
}

export function NewChannel(props: NewChannelProps): ReactNode {
  const client = useClient();
  const [announcementOnly, setAnnouncementOnly] = useState(false);
  const [isPrivate, setPrivate] = useState(false);
  const hasGroups = useHasFeature()('groups');
  const { submit, isBusy, error: problem, setError } = useAction(describeChannelError);
  const create = async (form: HTMLFormElement): Promise<void> => {
    const name = readField(form, 'name').replace(/^[#\s]+/, '');
    const topic = readField(form, 'topic');
    if (name === '') return setError(strings.channelNameMissing);
    props.onCreated((await createChannel(client, { name, topic, announcementOnly, isPrivate })).id);
  };
  return (
    <Sheet title={strings.newChannel} close={props.onClose}>
      <form className="sheet-body" onSubmit={submit(create)}>
        <div className="field">
          <label htmlFor="channel-name">{strings.channelName}</label>
          <input
            id="channel-name"
            className="input"
            name="name"
            dir="auto"
            data-focus
            autoComplete="off"
            autoCapitalize="none"
            maxLength={NAME_CODE_POINTS_MAX}
            defaultValue={props.name}
          />
          <ErrorMessage text={problem} />
        </div>
        <TopicField />
        {hasGroups && (
          <SettingSwitch
            label={strings.privateChannel}
            note={isPrivate ? strings.privateChannelNote : strings.channelNameNote}
            isOn={isPrivate}
            onChange={setPrivate}
          />
        )}
        <SettingSwitch
          label={strings.announcementOnly}
          note={strings.announcementOnlyNote}
          isOn={announcementOnly}
          onChange={setAnnouncementOnly}
        />
        <button type="submit" className="button primary" aria-disabled={isBusy}>
          {strings.createChannel}
        </button>
      </form>
    </Sheet>
  );
}

/** The field takes the focus if it edits an existing topic. */
export function TopicField({ topic }: { readonly topic?: string }): ReactNode {
  return (
    <div className="field">
      <label htmlFor="channel-topic">{strings.channelTopic}</label>
      <input
        id="channel-topic"
        className="input"
        name="topic"
        dir="auto"
        autoComplete="off"
        maxLength={TOPIC_CODE_POINTS_MAX}
        defaultValue={topic}
        data-focus={topic === undefined ? undefined : true}
      />
    </div>
  );
}
