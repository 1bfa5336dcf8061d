/** A group or channel: its details, its members and the actions that the user's role allows. */
import type { Conversation } from '@parley/sdk';
import {
  canAddMembers,
  getActingRole,
  getRoleChoices,
  type ListedMember,
  type RoleChoices,
  useHasFeature,
  useMemberSearch,
} from '@parley/sdk/internal';
import { useClient, useInfo, useMe } from '@parley/sdk/react';
import { useState } from 'react';
import { FlatList } from 'react-native';
import { getName } from '../account/avatar.tsx';
import { EncryptionRows } from '../encryption/rows.tsx';
import { strings } from '../i18n/strings.ts';
import { type ScreenProps, useRoutes } from '../routes.ts';
import { Label } from '../ui/controls.tsx';
import { Row, Section } from '../ui/rows.tsx';
import { Header, Note, Screen } from '../ui/screen.tsx';
import { Confirm } from '../ui/sheet.tsx';
import { EditGroup } from './edit-group.tsx';
import { Hero } from '../account/hero.tsx';
import { InviteLinks } from './invite-links.tsx';
import { MemberMenu } from './member-menu.tsx';
import { ChatRows } from './chat-rows.tsx';
import { SearchField } from '../ui/search-field.tsx';
import { useTitle } from '../account/use-title.ts';
import { UserRow } from './user-row.tsx';

/** A longer list would bury the row below it. */
const MEMBERS_SHOWN = 8;

export function InfoScreen({ navigation, route }: ScreenProps<'info'>) {
  const conversation = useClient().conversation(route.params.conversationId);
  const info = useInfo(conversation);
  const me = useMe();
  const [query, setQuery] = useState('');
  const [showsAll, setShowsAll] = useState(false);
  const [menu, setMenu] = useState<{ userId: string; choices: RoleChoices }>();
  const members = useMemberSearch(conversation, query.trim(), getName);
  const isCollapsed = !showsAll && query === '' && members.items.length > MEMBERS_SHOWN;
  const select = ({ userId, role = 'member' }: ListedMember): void => {
    const choices = userId !== me.userId && getRoleChoices(getActingRole(info, me), role);
    if (choices) setMenu({ userId, choices });
    else navigation.navigate('person', { userId });
  };
  const closeMenu = (): void => {
    setMenu(undefined);
    members.reload();
  };
  const notes = {
    loading: strings.loading,
    loaded: query && strings.noMemberMatches,
    failed: '',
    unsupported: '',
  };
  return (
    <Screen>
      <Header
        title={info.channel ? strings.channelInfo : strings.groupInfo}
        onBack={navigation.goBack}
      />
      <FlatList
        data={isCollapsed ? members.items.slice(0, MEMBERS_SHOWN) : members.items}
        keyExtractor={({ userId }) => userId}
        keyboardShouldPersistTaps="handled"
        onEndReached={() => !isCollapsed && members.showMore?.()}
        renderItem={({ item }) => <MemberRow member={item} onPress={() => select(item)} />}
        ListHeaderComponent={
          <>
            <GroupRows conversation={conversation} />
            {(info.memberCount > MEMBERS_SHOWN || query !== '') && (
              <SearchField label={strings.searchMembers} value={query} onChange={setQuery} />
            )}
          </>
        }
        ListEmptyComponent={<Note text={notes[members.status]} />}
        ListFooterComponent={
          <>
            {members.status === 'failed' && (
              <Row
                icon="alert"
                title={strings.tryAgain}
                detail={strings.cannotLookUp}
                onPress={members.reload}
              />
            )}
            {isCollapsed && (
              <Row icon="down" title={strings.allMembers} onPress={() => setShowsAll(true)} />
            )}
            {info.groupDm && <Note text={strings.groupDmMembers} />}
            {info.role !== undefined && info.onServer && <Leave conversation={conversation} />}
          </>
        }
      />
      {menu && <MemberMenu conversation={conversation} {...menu} onClose={closeMenu} />}
    </Screen>
  );
}

function MemberRow({ member, onPress }: { member: ListedMember; onPress: () => void }) {
  const { userId, user, role = 'member', unlisted } = member;
  return (
    <UserRow
      {...{ userId, user, onPress }}
      {...(userId === useMe().userId && { title: strings.youName })}
      {...(unlisted && { detail: strings.unlistedReader })}
      end={
        role !== 'member' && (
          <Label size="small" color="muted">
            {role === 'guest' ? strings.guestBadge : strings.roles[role]}
          </Label>
        )
      }
    />
  );
}

function GroupRows({ conversation }: { conversation: Conversation }) {
  const navigation = useRoutes();
  const info = useInfo(conversation);
  const { id, name, picture, topic, description } = info;
  const title = useTitle(info);
  const hasInvites = useHasFeature()('invites');
  const [isInviting, setInviting] = useState(false);
  const isOpen = info.onServer && !info.closed && !info.archivedForAll && !info.groupDm;
  const canAdd = canAddMembers(info, useMe()) && isOpen;
  return (
    <>
      <Hero
        id={id}
        name={name || title}
        picture={picture}
        title={title}
        lines={[topic, description]}
      />
      {info.role !== undefined && (
        <Section>
          <ChatRows conversation={conversation} />
        </Section>
      )}
      <EncryptionRows conversation={conversation} />
      {isOpen && <EditGroup conversation={conversation} />}
      <Section title={strings.memberCount(info.memberCount)}>
        {canAdd && (
          <Row
            icon="plus"
            title={strings.addPeople}
            onPress={() => navigation.navigate('addMembers', { conversationId: id })}
          />
        )}
        {canAdd && hasInvites && (
          <Row icon="link" title={strings.inviteByLink} onPress={() => setInviting(true)} />
        )}
      </Section>
      {isInviting && <InviteLinks conversation={conversation} onClose={() => setInviting(false)} />}
    </>
  );
}

function Leave({ conversation }: { conversation: Conversation }) {
  const navigation = useRoutes();
  const { channel, groupDm } = useInfo(conversation);
  const [isOpen, setOpen] = useState(false);
  const title = channel ? strings.leaveChannel : strings.leaveGroup;
  const groupText = groupDm ? strings.askLeaveGroupDm : strings.askLeaveMore;
  const memberText = channel ? strings.askLeaveChannelMore : groupText;
  const text = useMe().kind === 'guest' ? strings.askLeaveGuest : memberText;
  const leave = async (): Promise<void> => {
    await conversation.members.leave();
    navigation.popToTop();
  };
  return (
    <Section>
      <Row icon="leave" kind="danger" title={title} onPress={() => setOpen(true)} />
      {isOpen && (
        <Confirm
          title={title}
          text={text}
          label={strings.leave}
          onConfirm={leave}
          onClose={() => setOpen(false)}
        />
      )}
    </Section>
  );
}
