/** The page for reviewing user reports, acting on them, and closing them with a note on the action taken. */
import { type ReactNode, useState } from 'react';
import { Icon } from '@parley/react/internal/ui/icons.tsx';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import type { Report, User } from './contract.ts';
import { ALWAYS, useQuery, useList, useAdmin, type AdminMethod } from './admin-client.ts';
import { ActionButton, TextField, DetailList, Section, Rows, ErrorMessage } from './components.tsx';
import { AuditRow } from './audit.tsx';
import { DisableButton } from './dependents.tsx';
import { RemoveMember } from './group-member.tsx';
import { DeletedAccount, RemoveSpammer } from './remove-spammer.tsx';
import { getDisplayName } from './user-row.tsx';
import { buildLink, replaceRoute, useAdminRoute } from './route.ts';
import { adminStrings } from './admin-strings.ts';
import { divideClusters } from '@parley/sdk/markup';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { strings } from '../i18n/strings.ts';

const HISTORY_MAX = 20;

export function Reports(): ReactNode {
  const { id } = useAdminRoute();
  return id === '' ? <ReportList /> : <ReportDetails key={id} reportId={id} />;
}

function ReportList(): ReactNode {
  const times = useTimes();
  const { closed = '' } = useAdminRoute().query;
  const list = useList('ListReports', {
    field: 'reports',
    getKey: ({ reportId }) => reportId,
    request: { includeClosed: closed !== '' },
  });
  return (
    <>
      <SettingSwitch
        label={adminStrings.withClosed}
        isOn={closed !== ''}
        onChange={(isOn) => replaceRoute(buildLink('reports', '', { closed: isOn ? 'too' : '' }))}
      />
      <Rows list={list} empty={adminStrings.noReports}>
        {(report) => (
          <li key={report.reportId}>
            <a className="person pick" href={buildLink('reports', report.reportId)}>
              <span className="stack grow">
                <span className="name clip" dir="auto">
                  {getName(report.user)}
                </span>
                <span className="under clip" dir="auto">
                  {report.text || adminStrings.reportedBy(getName(report.reporter))}
                </span>
              </span>
              <span className="role">
                {report.closeTimeMs === undefined
                  ? times.formatShort(report.createTimeMs ?? 0)
                  : adminStrings.isClosed}
              </span>
              <Icon name="next" size={18} />
            </a>
          </li>
        )}
      </Rows>
    </>
  );
}

function ReportDetails({ reportId }: { reportId: string }): ReactNode {
  const times = useTimes();
  const operator = useAdmin();
  const [note, setNote] = useState('');
  const { answer: report, error, refetch } = useQuery('GetReport', { reportId });
  if (report === undefined) return <ErrorMessage text={error} onRetry={refetch} />;
  const { messages = [], acts = [], closeTimeMs, conversationId = '' } = report;
  const resolution = acts.find(({ act }) => act === 'closed')?.note;
  return (
    <>
      {report.text !== undefined && (
        <p className="admin-quote" dir="auto">
          {divideClusters(report.text)}
        </p>
      )}
      <DetailList
        of={[
          [
            adminStrings.aboutWhom,
            <UserLink key="user" user={report.user} deletedId={report.deletedUserId} />,
          ],
          [
            adminStrings.reportedBy(''),
            <UserLink key="reporter" user={report.reporter} deletedId={report.deletedReporterId} />,
          ],
          [adminStrings.since(''), times.formatDateTime(report.createTimeMs ?? 0)],
          ...(closeTimeMs === undefined
            ? []
            : [[adminStrings.isClosed, times.formatDateTime(closeTimeMs)] as const]),
        ]}
      />
      {messages.length > 0 && (
        <Section title={adminStrings.reportedMessages}>
          {messages.map((message) => (
            <ReportedMessage
              key={message.sequence}
              conversationId={conversationId}
              message={message}
            />
          ))}
        </Section>
      )}
      {report.user !== undefined && report.inGroup === true && (
        <GroupAction conversationId={conversationId} user={report.user} />
      )}
      {report.user !== undefined && (
        <AccountAction userId={report.user.userId} onRemoved={refetch} />
      )}
      {report.deletedUserId !== undefined && (
        <Section title={adminStrings.reportedAccount}>
          <DeletedAccount userId={report.deletedUserId} />
        </Section>
      )}
      {closeTimeMs === undefined && (
        <div className="admin-form">
          <TextField label={adminStrings.note} value={note} onChange={setNote} />
          <ActionButton
            label={adminStrings.closeReport}
            isMain
            act={async () => {
              await operator.call('CloseReport', { reportId, note: note.trim() });
              refetch();
            }}
          />
        </div>
      )}
      {resolution !== undefined && (
        <Section title={adminStrings.note}>
          <p className="admin-quote" dir="auto">
            {divideClusters(resolution)}
          </p>
        </Section>
      )}
      <ReportHistory reportId={reportId} userId={report.user?.userId ?? report.deletedUserId} />
    </>
  );
}

/** Polls, because the server records an action's outcome after it has responded. */
function ReportHistory({
  reportId,
  userId = '',
}: {
  reportId: string;
  userId: string | undefined;
}): ReactNode {
  const request = { about: reportId, limit: HISTORY_MAX, hideRoutineReads: true, groupNames: true };
  const { answer, error, refetch } = useQuery('ListAudit', request, ALWAYS);
  return (
    <Section title={adminStrings.reportActs}>
      <ErrorMessage text={error} onRetry={refetch} />
      <ul className="admin-rows">
        {answer?.entries.map((entry) => (
          <AuditRow key={entry.entryId} entry={entry} shownId={reportId} />
        ))}
      </ul>
      {answer?.hasMore === true && (
        <a href={buildLink('audit', '', { about: reportId })}>{adminStrings.more}</a>
      )}
      <a href={buildLink('audit', '', { about: userId })}>{adminStrings.reportedUserHistory}</a>
    </Section>
  );
}

interface ReportedMessageProps {
  readonly conversationId: string;
  readonly message: NonNullable<Report['messages']>[number];
}

function ReportedMessage({ conversationId, message }: ReportedMessageProps): ReactNode {
  const { sequence, timeMs = 0, text, proof = '' } = message;
  const times = useTimes();
  const operator = useAdmin();
  const [isDeleted, setDeleted] = useState(message.deleted === true);
  return (
    <div className="section">
      <p className="admin-quote" dir="auto">
        {divideClusters(text ?? '')} <span className="note">{times.formatDateTime(timeMs)}</span>
      </p>
      {proof !== '' && <p className="note">{adminStrings.reportProofs[proof] ?? proof}</p>}
      {isDeleted ? (
        <p className="note" role="status">
          {adminStrings.messageDeleted}
        </p>
      ) : (
        <ActionButton
          label={adminStrings.deleteMessage}
          isDestructive
          confirm={[adminStrings.askDeleteMessage, adminStrings.askDeleteMessageMore]}
          act={() =>
            operator
              .call('RemoveMessage', { conversationId, sequence })
              .then(() => setDeleted(true))
          }
        />
      )}
    </div>
  );
}

function GroupAction({ conversationId, user }: { conversationId: string; user: User }): ReactNode {
  const { answer, error, refetch } = useQuery('GetGroup', {
    conversationId,
    memberSearch: user.userId,
  });
  if (answer === undefined) return <ErrorMessage text={error} onRetry={refetch} />;
  const member = answer.members?.find(({ userId }) => userId === user.userId);
  return (
    <Section title={adminStrings.group}>
      <a href={buildLink('groups', conversationId)} dir="auto">
        {answer.group?.name || adminStrings.unnamed}
      </a>
      {member === undefined ? (
        <p className="note" role="status">
          {adminStrings.notInGroup(getDisplayName(user))}
        </p>
      ) : (
        <RemoveMember conversationId={conversationId} member={member} onChange={refetch} />
      )}
    </Section>
  );
}

/** Disables, enables or removes the reported account. */
function AccountAction({
  userId,
  onRemoved,
}: {
  userId: string;
  onRemoved: () => void;
}): ReactNode {
  const operator = useAdmin();
  const { answer: user, refetch } = useQuery('GetUser', { user: userId });
  if (user === undefined) return null;
  const call = (method: AdminMethod): Promise<void> =>
    operator.call(method, { user: userId }).then(refetch);
  const isDisabled = user.disableTimeMs !== undefined;
  return (
    <Section
      title={adminStrings.reportedAccount}
      note={adminStrings.accountState(getDisplayName(user), isDisabled)}
    >
      {isDisabled ? (
        <ActionButton label={adminStrings.enable} act={() => call('EnableUser')} />
      ) : (
        <DisableButton userId={userId} act={() => call('DisableUser')} />
      )}
      {user.role !== 'admin' && <RemoveSpammer userId={userId} onRemoved={onRemoved} />}
    </Section>
  );
}

function getName(user: User | undefined): string {
  return getDisplayName(user) || strings.deletedUser;
}

function UserLink({
  user,
  deletedId,
}: {
  user: User | undefined;
  deletedId: string | undefined;
}): ReactNode {
  return (
    <a href={buildLink('people', user?.userId ?? deletedId)} dir="auto">
      {getName(user)}
    </a>
  );
}
