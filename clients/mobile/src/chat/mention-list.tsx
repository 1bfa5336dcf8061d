/** Suggests the users and groups that match the mention being typed. */
import type { Conversation } from '@parley/sdk';
import { hasGeneratedUsername, type MentionOption, useMentionOptions } from '@parley/sdk/internal';
import { ScrollView } from 'react-native';
import { Avatar, getName } from '../account/avatar.tsx';
import { strings } from '../i18n/strings.ts';
import { Row } from '../ui/rows.tsx';

interface MentionListProps {
  readonly conversation: Conversation;
  /** The text after the `@`. Without it, the component only loads the names that a message can mention. */
  readonly begun: string | undefined;
  readonly onSelect: (text: string) => void;
}

export function MentionList({ conversation, begun, onSelect }: MentionListProps) {
  const { options, isOutsider, getText } = useMentionOptions(conversation, begun);
  if (options.length === 0) return null;
  const describe = (option: MentionOption): Parameters<typeof Row>[0] => {
    if (typeof option === 'string')
      return {
        icon: 'bell',
        title: `@${option}`,
        detail: option === 'here' ? strings.mentionOnline : strings.mentionEveryone,
      };
    if ('handle' in option)
      return { icon: 'group', title: `@${option.handle}`, detail: option.name };
    const title = getName(option);
    const handle = hasGeneratedUsername(option) ? undefined : `@${option.username}`;
    return {
      title,
      detail: isOutsider(option) ? strings.notMember : handle,
      start: <Avatar id={option.userId} peer={option.userId} name={title} size={32} />,
    };
  };
  return (
    <ScrollView
      aria-label={strings.mentionWhom}
      keyboardShouldPersistTaps="always"
      style={{ flexGrow: 0, maxHeight: 190 }}
    >
      {options.map((option, i) => (
        <Row key={i} {...describe(option)} onPress={() => onSelect(getText(option))} />
      ))}
    </ScrollView>
  );
}
