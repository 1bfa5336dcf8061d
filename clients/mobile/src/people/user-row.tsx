/** A person in a list. */
import type { User } from '@parley/sdk';
import type { ComponentProps } from 'react';
import { Avatar, getName } from '../account/avatar.tsx';
import { strings } from '../i18n/strings.ts';
import { Row } from '../ui/rows.tsx';

type UserRowProps = Partial<ComponentProps<typeof Row>> & {
  userId: string;
  user: User | undefined;
};

export function UserRow({ userId, user, ...row }: UserRowProps) {
  const name = getName(user);
  const avatar = <Avatar id={userId} name={name} picture={user?.pictureMediaId} size={42} />;
  return <Row start={avatar} title={name} detail={describeUser(user)} {...row} />;
}

/** Guests and webhooks have generated usernames. */
export function describeUser(user: User | undefined): string {
  if (user?.kind === 'guest') return strings.guestBadge;
  if (user?.kind === 'service') return strings.botBadge;
  const handle = user?.username ? `@${user.username}` : '';
  return user?.kind === 'bot' ? `${handle} · ${strings.botBadge}` : handle;
}
