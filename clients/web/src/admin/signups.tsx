/** The sign-ups that wait for an admin's approval. */
import { type ReactNode, useState } from 'react';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { useAdmin, useList, useQuery } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { ActionButton, ErrorMessage, Rows, Section } from './components.tsx';
import { buildLink } from './route.ts';
import type { ApproveSignupResponse } from './contract.ts';

export function SignupReminder(): ReactNode {
  const total = useQuery('ListSignups', { limit: 1 }).answer?.total ?? 0;
  if (total === 0) return null;
  return (
    <ul className="admin-rows">
      <li className="admin-row">
        <span className="stack grow">
          <a className="name" href={buildLink('people')}>
            {adminStrings.waitingSignups}
          </a>
          <span className="under">{adminStrings.signupCount(total)}</span>
        </span>
      </li>
    </ul>
  );
}

export function Signups({ onApproved }: { onApproved: () => void }): ReactNode {
  const admin = useAdmin();
  const times = useTimes();
  const [approval, setApproval] = useState<ApproveSignupResponse | undefined>(undefined);
  const list = useList('ListSignups', {
    field: 'signups',
    getKey: ({ requestId }) => requestId,
  });
  const { items = [] } = list;
  if (items.length === 0 && approval === undefined) return null;
  const approve = async (requestId: string): Promise<void> => {
    setApproval(await admin.call('ApproveSignup', { requestId }));
    list.refetch();
    onApproved();
  };
  const reject = (requestIds: readonly string[]): Promise<void> =>
    admin.call('RejectSignups', { requestIds }).then(list.refetch);
  return (
    <Section title={adminStrings.waitingSignups}>
      {approval !== undefined && (
        <p className="note" role="status">
          {adminStrings.approved(approval.username, approval.mailed === true)}
        </p>
      )}
      <ErrorMessage text={approval?.mailError} />
      <Rows list={list} empty={adminStrings.noSignups}>
        {({ requestId, username, displayName, email, sso, createTimeMs }) => (
          <li key={requestId} className="admin-row">
            <span className="stack grow">
              <span className="name clip" dir="auto">
                {displayName ?? username}
              </span>
              <span className="under admin-wrap">
                <bdi>
                  {[`@${username}`, email, sso === true && 'SSO'].filter(Boolean).join(' · ')}
                </bdi>
                {` · ${times.formatShort(createTimeMs)}`}
              </span>
            </span>
            <div className="admin-acts">
              <ActionButton
                label={adminStrings.approve}
                name={`${adminStrings.approve}: ${username}`}
                act={() => approve(requestId)}
              />
              <ActionButton
                label={adminStrings.reject}
                name={`${adminStrings.reject}: ${username}`}
                isDestructive
                confirm={[adminStrings.askReject(`@${username}`), adminStrings.askRejectMore]}
                act={() => reject([requestId])}
              />
            </div>
          </li>
        )}
      </Rows>
      {items.length > 1 && (
        <ActionButton
          label={adminStrings.rejectShown(items.length)}
          isDestructive
          confirm={[
            adminStrings.askReject(adminStrings.signupCount(items.length)),
            adminStrings.askRejectMore,
          ]}
          act={() => reject(items.map(({ requestId }) => requestId))}
        />
      )}
    </Section>
  );
}
