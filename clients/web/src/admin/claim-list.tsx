/** Shows which imported users have arrived, and emails or downloads the invitations of the others. */
import { type ReactNode, useCallback, useEffect, useRef, useState } from 'react';
import { ALWAYS, getErrorText, useAdmin, useQuery } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { downloadClaims, listClaims, mailClaims } from './claim-calls.ts';
import { ClaimRow } from './claim-row.tsx';
import { ActionButton, ErrorMessage, Rows, Section } from './components.tsx';
import { useAdminRoute } from './route.ts';
import { SearchField } from './search-field.tsx';
import { getDisplayName } from './user-row.tsx';
import type { Claim, ListClaimsResponse } from './contract.ts';

const SHOWN_AT_ONCE = 50;

export function ClaimList(): ReactNode {
  const { answer, error, refetch } = useQuery('ListClaims', { limit: 1 }, ALWAYS);
  // A failed poll must not discard the selection or the progress of sending.
  const [summary, setSummary] = useState(answer);
  if (answer !== undefined && answer !== summary) setSummary(answer);
  return (
    <>
      <ErrorMessage text={error} onRetry={refetch} />
      {summary?.total !== undefined && <ImportedPeople summary={summary} />}
    </>
  );
}

function ImportedPeople({ summary }: { summary: ListClaimsResponse }): ReactNode {
  const { total = 0, arrived = 0, canMail = false, passwordsOff = false } = summary;
  const { claims, error, reload } = useClaims(summary);
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set());
  const [shown, setShown] = useState(SHOWN_AT_ONCE);
  const search = (useAdminRoute().query['search'] ?? '').toLowerCase();
  const found = claims?.filter(({ displayName, username, email }) =>
    [displayName, username, email].some((text) => text?.toLowerCase().includes(search)),
  );
  const select = (userId: string, isSelected: boolean): void =>
    setSelected(new Set([...selected, userId].filter((id) => isSelected || id !== userId)));
  const list = {
    ...{ items: found?.slice(0, shown), error, refetch: () => void reload() },
    loadMore: (found?.length ?? 0) > shown ? () => setShown(shown + SHOWN_AT_ONCE) : undefined,
  };
  const note = passwordsOff
    ? adminStrings.claimsNoPasswords
    : canMail
      ? adminStrings.claimsWhy
      : adminStrings.claimsNoMail;
  return (
    <Section title={adminStrings.importedPeople}>
      <div className="admin-card claim-summary">
        <b>{adminStrings.arrivedOf(arrived, total)}</b>
        <progress value={arrived} max={total} aria-label={adminStrings.claimStates.arrived} />
        {arrived < total && <p className="note">{note}</p>}
        {!passwordsOff && claims !== undefined && (
          <BulkActions
            {...{ summary, selected, reload }}
            waiting={claims.filter(({ state }) => state !== 'arrived')}
            clearSelection={() => setSelected(new Set())}
          />
        )}
      </div>
      {arrived < total && (
        <>
          <SearchField page="invitations" name="search" label={adminStrings.findClaim} />
          <Rows list={list} empty={adminStrings.nobody}>
            {(claim) => (
              <ClaimRow
                key={claim.userId}
                {...{ claim, reload }}
                canMail={canMail && !passwordsOff}
                isSelected={selected.has(claim.userId)}
                onSelect={(isSelected) => select(claim.userId, isSelected)}
              />
            )}
          </Rows>
        </>
      )}
    </Section>
  );
}

/** Loads all users, sorted by name with failed emails first, and loads them again when the counts change. */
function useClaims({ total, arrived }: ListClaimsResponse): {
  readonly claims?: readonly Claim[];
  readonly error?: string;
  readonly reload: () => Promise<void>;
} {
  const admin = useAdmin();
  const [result, setResult] = useState<{ claims?: readonly Claim[]; error?: string }>({});
  const latest = useRef(0);
  const reload = useCallback(async (): Promise<void> => {
    const turn = ++latest.current;
    try {
      const claims = await listClaims(admin);
      const rank = ({ state }: Claim): number => Number(state !== 'failed');
      claims.sort(
        (a, b) => rank(a) - rank(b) || getDisplayName(a).localeCompare(getDisplayName(b)),
      );
      if (turn === latest.current) setResult({ claims });
    } catch (thrown) {
      if (turn === latest.current) setResult((now) => ({ ...now, error: getErrorText(thrown) }));
    }
  }, [admin]);
  useEffect(() => void reload(), [reload, total, arrived]);
  return { ...result, reload };
}

interface BulkActionsProps {
  readonly summary: ListClaimsResponse;
  readonly waiting: readonly Claim[];
  readonly selected: ReadonlySet<string>;
  readonly clearSelection: () => void;
  readonly reload: () => Promise<void>;
}

/** Without a selection, the actions leave out revoked invitations, and nobody gets a second email. */
function BulkActions(props: BulkActionsProps): ReactNode {
  const { summary, waiting, selected, clearSelection, reload } = props;
  const admin = useAdmin();
  const [status, setStatus] = useState('');
  const chosen = waiting.filter(({ userId }) => selected.has(userId));
  const resend = chosen.length > 0;
  const toDownload = resend ? chosen : waiting.filter(({ state }) => state !== 'revoked');
  const toMail = toDownload.filter(({ email, mailTimeMs }) => email && (resend || !mailTimeMs));
  const run = async (action: () => Promise<string>): Promise<void> => {
    let result = '';
    try {
      result = await action();
      clearSelection();
    } finally {
      await reload();
      setStatus(result);
    }
  };
  const onProgress = (done: number): void =>
    setStatus(adminStrings.mailingClaims(done + 1, toMail.length));
  const download = async (): Promise<string> => {
    await downloadClaims(admin, toDownload, summary.publicUrl ?? location.origin);
    return adminStrings.claimsDownloaded;
  };
  return (
    <>
      <div className="admin-acts">
        {summary.canMail === true && toMail.length > 0 && (
          <ActionButton
            label={adminStrings.mailClaims(toMail.length)}
            isMain
            confirm={[adminStrings.askMailClaims(toMail.length), adminStrings.askMailClaimsMore]}
            act={() => run(() => mailClaims(admin, toMail, { resend, onProgress }))}
          />
        )}
        {toDownload.length > 0 && (
          <ActionButton
            label={adminStrings.downloadClaims(toDownload.length)}
            isMain={summary.canMail !== true}
            act={() => run(download)}
          />
        )}
        {resend && (
          <button type="button" className="button small" onClick={clearSelection}>
            {adminStrings.clearClaims}
          </button>
        )}
      </div>
      <p role="status">{status}</p>
    </>
  );
}
