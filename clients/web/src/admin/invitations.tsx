/** Invites new users by email or link, and lists the invitations of imported users and the sign-up links. */
import { type ReactNode, useState } from 'react';
import { parseJoinCode } from '../account/join-link.ts';
import { useTimes } from '@parley/react/internal/chat/use-times.tsx';
import { AdminError, useList, useAdmin, useQuery, type ListResult } from './admin-client.ts';
import { ClaimList } from './claim-list.tsx';
import { ActionButton, TextField, OneTimeSecret, Rows, Section } from './components.tsx';
import { adminStrings } from './admin-strings.ts';
import type { Invite } from './contract.ts';
import { InviteByEmail } from './invite-by-email.tsx';
import { PendingInvites, usePendingInvites } from './pending-invites.tsx';

export function Invitations(): ReactNode {
  const { answer, error } = useQuery('ListClaims', { limit: 1 });
  const list = useList('ListInvites', {
    field: 'invites',
    getKey: ({ inviteId }) => inviteId,
    request: { withoutClaims: true, hasEmail: false },
  });
  const pending = usePendingInvites();
  if (answer === undefined && error === undefined) return null;
  return (
    <>
      <Section title={adminStrings.inviteNew}>
        {answer?.canMail === true && <InviteByEmail onSent={pending.refetch} />}
        <LinkForm onCreated={list.refetch} />
      </Section>
      <PendingInvites list={pending} />
      <ClaimList />
      <SignupLinks list={list} />
    </>
  );
}

function LinkForm({ onCreated }: { onCreated: () => void }): ReactNode {
  const operator = useAdmin();
  const [uses, setUses] = useState('1');
  const [link, setLink] = useState('');
  const [groupLink, setGroupLink] = useState('');
  const make = async (): Promise<void> => {
    const path = getLandingPath(groupLink.trim());
    const request = { uses: Number(uses) || 1 };
    const { code = '' } = await operator.call('CreateInvite', request);
    setLink(`${location.origin}${path}?invite=${encodeURIComponent(code)}`);
    onCreated();
  };
  return (
    <>
      <p className="note">
        {adminStrings.inviteByLink} {adminStrings.inviteWhy}
      </p>
      <div className="admin-form">
        <TextField label={adminStrings.uses} value={uses} onChange={setUses} type="number" />
        <TextField
          label={adminStrings.groupLink}
          value={groupLink}
          onChange={setGroupLink}
          type="url"
        />
        <ActionButton label={adminStrings.makeInvite} isMain act={make} />
      </div>
      {link !== '' && <OneTimeSecret title={adminStrings.inviteOnce} text={link} />}
    </>
  );
}

function SignupLinks({ list }: { list: ListResult<Invite> }): ReactNode {
  const operator = useAdmin();
  const times = useTimes();
  return (
    <Section title={adminStrings.signupLinks}>
      <Rows list={list} empty={adminStrings.noInvites}>
        {({ inviteId, uses: of = 0, usesLeft = 0, createTimeMs = 0, revokeTimeMs }) => (
          <li key={inviteId} className="admin-row">
            <span className="stack grow">
              <span className="name">{adminStrings.usedOf(of - usesLeft, of)}</span>
              <span className="under">{times.formatDateTime(createTimeMs)}</span>
            </span>
            {revokeTimeMs !== undefined && <span className="role">{adminStrings.revoked}</span>}
            {revokeTimeMs === undefined && usesLeft > 0 && (
              <ActionButton
                label={adminStrings.revoke}
                isDestructive
                act={async () => {
                  await operator.call('RevokeInvite', { invite: inviteId });
                  list.refetch();
                }}
              />
            )}
          </li>
        )}
      </Rows>
    </Section>
  );
}

/** With a group's invite link, a single link both creates the account and joins the group. */
function getLandingPath(groupLink: string): string {
  if (groupLink === '') return '/';
  const code = parseJoinCode(groupLink.slice(groupLink.indexOf('/join/')));
  if (code === undefined) throw new AdminError('BAD_FIELD', adminStrings.badGroupLink);
  return `/join/${code}`;
}
