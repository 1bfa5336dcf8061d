/** The invitations of imported users, and links for creating new accounts. */
import { type ReactNode, useState } from 'react';
import { parseJoinCode } from '../account/join-link.ts';
import { useTimes } from '@parley/react/internal/chat/use-times.tsx';
import { AdminError, useList, useAdmin } from './admin-client.ts';
import { ClaimList } from './claim-list.tsx';
import { ActionButton, TextField, OneTimeSecret, Rows, Section } from './components.tsx';
import { adminStrings } from './admin-strings.ts';

export function Invitations(): ReactNode {
  return (
    <>
      <ClaimList />
      <SignupLinks />
    </>
  );
}

function SignupLinks(): ReactNode {
  const operator = useAdmin();
  const times = useTimes();
  const [uses, setUses] = useState('1');
  const [link, setLink] = useState('');
  const [groupLink, setGroupLink] = useState('');
  const list = useList('ListInvites', {
    field: 'invites',
    getKey: ({ inviteId }) => inviteId,
    request: { withoutClaims: true },
  });
  const make = async (): Promise<void> => {
    const path = getLandingPath(groupLink.trim());
    const request = { uses: Number(uses) || 1 };
    const { code = '' } = await operator.call('CreateInvite', request);
    setLink(`${location.origin}${path}?invite=${encodeURIComponent(code)}`);
    list.refetch();
  };
  return (
    <Section title={adminStrings.signupLinks} note={adminStrings.inviteWhy}>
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
