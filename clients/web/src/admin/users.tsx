/** The users page: searches accounts by name, and shows one account with the available operator actions. */
import { type ReactNode, useState } from 'react';
import { Flag } from '@parley/react/internal/art/flag.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { useSignupPolicy } from '../account/use-signup-policy.ts';
import { strings } from '../i18n/strings.ts';
import type { User } from './contract.ts';
import { NewUser } from './new-user.tsx';
import { useQuery, useList, useAdmin, type AdminMethod } from './admin-client.ts';
import {
  ActionButton,
  DetailList,
  OneTimeSecret,
  Section,
  Rows,
  ErrorMessage,
} from './components.tsx';
import { Dependents, DisableButton } from './dependents.tsx';
import { getDisplayName, getPhotoUrl, UserRow } from './user-row.tsx';
import { buildLink, replaceRoute, useAdminRoute } from './route.ts';
import { SearchField } from './search-field.tsx';
import { DeletedAccount, RemoveSpammer } from './remove-spammer.tsx';
import { Signups } from './signups.tsx';
import { UserQuota } from './quota.tsx';
import { adminStrings } from './admin-strings.ts';

export function Users(): ReactNode {
  const { id } = useAdminRoute();
  return id === '' ? <UserList /> : <UserDetails key={id} named={id} />;
}

function UserList(): ReactNode {
  const { query } = useAdminRoute();
  const { search = '', disabled = '', unclaimed = '', locked = '' } = query;
  const hasSso = useSignupPolicy()?.provider !== undefined;
  const list = useList('ListUsers', {
    field: 'users',
    getKey: ({ userId }) => userId,
    request: {
      search,
      disabledOnly: disabled !== '',
      unclaimedOnly: unclaimed !== '',
      lockedOnly: locked !== '',
      sortByName: true,
    },
  });
  return (
    <>
      <Signups onApproved={list.refetch} />
      <NewUser onChange={list.refetch} />
      <SearchField page="people" name="search" label={adminStrings.findPerson} />
      <SettingSwitch
        label={adminStrings.onlyDisabled}
        isOn={disabled !== ''}
        onChange={(isOn) =>
          replaceRoute(buildLink('people', '', { search, disabled: isOn ? 'only' : '' }))
        }
      />
      <SettingSwitch
        label={adminStrings.onlyUnclaimed}
        isOn={unclaimed !== ''}
        onChange={(isOn) =>
          replaceRoute(buildLink('people', '', { search, unclaimed: isOn ? 'only' : '' }))
        }
      />
      {(hasSso || locked !== '') && (
        <SettingSwitch
          label={adminStrings.onlyLocked}
          isOn={locked !== ''}
          onChange={(isOn) =>
            replaceRoute(buildLink('people', '', { search, locked: isOn ? 'only' : '' }))
          }
        />
      )}
      <Rows list={list} empty={adminStrings.nobody}>
        {(user) => <UserRow key={user.userId} user={user} />}
      </Rows>
    </>
  );
}

function UserDetails({ named }: { named: string }): ReactNode {
  const times = useTimes();
  const { answer: user, error, refetch } = useQuery('GetUser', { user: named });
  const [isRemoved, setRemoved] = useState(false);
  if (user === undefined) return <ErrorMessage text={error} onRetry={refetch} />;
  if (isRemoved) return <DeletedAccount userId={user.userId} />;
  const seen = user.lastSeenTimeMs;
  return (
    <>
      <div className="admin-who">
        <Flag id={user.userId} name={getDisplayName(user)} size="large" src={getPhotoUrl(user)} />
        <span className="stack">
          <span className="part-title clip" dir="auto">
            {getDisplayName(user)}
          </span>
          <span className="muted clip">
            <bdi>@{user.username}</bdi>
          </span>
        </span>
      </div>
      <DetailList
        of={[
          [
            adminStrings.joined,
            user.createTimeMs === undefined ? '' : times.formatDay(user.createTimeMs),
          ],
          [
            adminStrings.lastHere,
            seen === undefined ? adminStrings.never : times.formatDateTime(seen),
          ],
          [adminStrings.userId, <code key="id">{user.userId}</code>],
          [
            adminStrings.whatWasDone,
            <a key="audit" href={buildLink('audit', '', { about: user.userId })}>
              {adminStrings.pages.audit}
            </a>,
          ],
        ]}
      />
      {user.unclaimed === true && (
        <p className="note">
          {adminStrings.notClaimedYet}{' '}
          <a href={buildLink('invitations', '', { search: user.username ?? '' })}>
            {adminStrings.showInvitation}
          </a>
        </p>
      )}
      <ProviderLock user={user} />
      <UserActions user={user} onChange={refetch} />
      {user.role !== 'admin' && (
        <RemoveSpammer userId={user.userId} onRemoved={() => setRemoved(true)} />
      )}
      {(user.disableTimeMs ?? user.lockTimeMs) !== undefined && (
        <Section
          title={user.lockTimeMs === undefined ? adminStrings.dependents : adminStrings.ifDisabled}
        >
          <Dependents userId={user.userId} />
        </Section>
      )}
      <Sessions user={user} />
      <UserQuota user={user} />
    </>
  );
}

function ProviderLock({ user: { lockTimeMs, lockCause = 'revoked' } }: { user: User }): ReactNode {
  const times = useTimes();
  if (lockTimeMs === undefined) return null;
  return (
    <div className="admin-state">
      <strong>{adminStrings.lockedSince(times.formatDateTime(lockTimeMs))}</strong>
      <p>
        {adminStrings.lockCauses[lockCause]} {adminStrings.lockEffect}
      </p>
      <p>{adminStrings.lockNextStep}</p>
    </div>
  );
}

function UserActions({ user, onChange }: { user: User; onChange: () => void }): ReactNode {
  const operator = useAdmin();
  const [password, setPassword] = useState('');
  const named = { user: user.userId };
  const isDisabled = user.disableTimeMs !== undefined;
  const isAdmin = user.role === 'admin';
  const after = async (method: AdminMethod, request: object): Promise<void> => {
    await operator.call(method, request);
    onChange();
  };
  return (
    <>
      {password !== '' && <OneTimeSecret title={adminStrings.newPassword} text={password} />}
      <div className="admin-acts">
        <ActionButton
          label={adminStrings.resetPassword}
          confirm={[adminStrings.askResetPassword, adminStrings.askResetPasswordMore]}
          act={async () => {
            const answer = await operator.call('ResetPassword', named);
            setPassword(answer.password ?? '');
          }}
        />
        {isAdmin ? (
          <ActionButton
            label={adminStrings.dropAdmin}
            act={() => after('SetUserRole', { ...named, role: 'none' })}
          />
        ) : (
          <ActionButton
            label={adminStrings.makeAdmin}
            confirm={[adminStrings.askMakeAdmin, adminStrings.askMakeAdminMore]}
            act={() => after('SetUserRole', { ...named, role: 'admin' })}
          />
        )}
        {isDisabled ? (
          <ActionButton label={adminStrings.enable} act={() => after('EnableUser', named)} />
        ) : (
          <DisableButton userId={user.userId} act={() => after('DisableUser', named)} />
        )}
      </div>
    </>
  );
}

function Sessions({ user }: { user: User }): ReactNode {
  const operator = useAdmin();
  const times = useTimes();
  const list = useList('ListSessions', {
    field: 'sessions',
    getKey: ({ sessionId }) => sessionId,
    request: { user: user.userId },
  });
  const end = async (request: object): Promise<void> => {
    await operator.call('EndSessions', request);
    list.refetch();
  };
  return (
    <Section title={adminStrings.sessions}>
      <Rows list={list} empty={adminStrings.noSessions}>
        {({ sessionId, deviceName, platform, lastSeenTimeMs }) => {
          const name = deviceName || platform || strings.aDevice;
          return (
            <li key={sessionId} className="admin-row">
              <span className="stack grow">
                <span className="name clip" dir="auto">
                  {name}
                </span>
                <span className="under">
                  {lastSeenTimeMs === undefined
                    ? ''
                    : strings.lastSeen(times.formatShort(lastSeenTimeMs))}
                </span>
              </span>
              <ActionButton
                label={strings.signOut}
                name={adminStrings.endSession(name)}
                act={() => end({ sessionId })}
              />
            </li>
          );
        }}
      </Rows>
      {(list.items?.length ?? 0) > 1 && (
        <div className="admin-acts">
          <ActionButton
            label={adminStrings.endSessions}
            isDestructive
            act={() => end({ user: user.userId })}
          />
        </div>
      )}
    </Section>
  );
}
