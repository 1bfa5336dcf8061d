/** The audit log page. */
import { type ReactNode, useState } from 'react';
import { useTimes } from '@parley/react/internal/text/use-times.tsx';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import type { AuditEntry } from './contract.ts';
import { type AdminClient, useList, useAdmin } from './admin-client.ts';
import { ActionButton, Rows } from './components.tsx';
import { buildLink, replaceRoute, useAdminRoute } from './route.ts';
import { SearchField } from './search-field.tsx';
import { adminStrings } from './admin-strings.ts';

export function Audit(): ReactNode {
  const { by = '', about = '', act = '', views = '' } = useAdminRoute().query;
  const list = useList('ListAudit', {
    field: 'entries',
    getKey: ({ entryId }) => entryId,
    request: { by, about, act, hideRoutineReads: views === '', groupNames: true },
  });
  return (
    <>
      <div className="admin-form">
        <SearchField page="audit" name="by" label={adminStrings.auditBy} />
        <SearchField page="audit" name="about" label={adminStrings.auditAbout} />
        <SearchField
          page="audit"
          name="act"
          label={adminStrings.auditAct}
          hint={adminStrings.auditActHint}
        />
      </div>
      <SettingSwitch
        label={adminStrings.showPageViews}
        isOn={views !== ''}
        onChange={(isOn) =>
          replaceRoute(buildLink('audit', '', { by, about, act, views: isOn ? 'shown' : '' }))
        }
      />
      <Rows list={list} empty={adminStrings.noEntries}>
        {(entry) => <AuditRow key={entry.entryId} entry={entry} />}
      </Rows>
      <Verification />
    </>
  );
}

function AuditRow({ entry }: { entry: AuditEntry }): ReactNode {
  const times = useTimes();
  const {
    timeMs = 0,
    act,
    by = '',
    byName,
    from = '',
    about = '',
    aboutName,
    outcome = 'done',
  } = entry;
  return (
    <li className="admin-row">
      <span className="stack grow">
        <span>
          <code>{act}</code> {about !== by && <Principal id={about} name={aboutName} />}
        </span>
        <span className="under">
          {by === '' ? adminStrings.theServer : <Principal id={by} name={byName} />}
          {[from, ...parseDetails(entry)].map((part) => (part === '' ? '' : ` · ${part}`))}
        </span>
      </span>
      <span className={outcome === 'done' ? 'role' : 'role bad'}>
        {outcome === 'done'
          ? adminStrings.done
          : outcome === 'begun'
            ? adminStrings.begun
            : outcome}
      </span>
      <time className="role" title={times.formatDateTime(timeMs)}>
        {times.formatShort(timeMs)}
      </time>
    </li>
  );
}

function Principal({ id, name }: { id: string; name: string | undefined }): ReactNode {
  if (id.startsWith('usr_')) return <a href={buildLink('people', id)}>{name || id}</a>;
  if (id.startsWith('cnv_') && name) return <a href={buildLink('groups', id)}>{name}</a>;
  return name || id;
}

/** Omits device IDs, which are meaningless to a human reader. They can still be searched for in the server's list. */
function parseDetails({ details, detailNames }: AuditEntry): readonly string[] {
  const known = JSON.parse(details || '{}') as Readonly<Record<string, unknown>>;
  const names = JSON.parse(detailNames || '{}') as typeof known;
  return Object.entries({ ...known, ...names })
    .filter(([name]) => name !== 'device')
    .map(
      ([name, value]) =>
        `${name in names ? name.replace(/Id$/, '') : name} ${Array.isArray(value) ? value.join(', ') : String(value)}`,
    );
}

/** The log can be long, so it is verified in batches. */
async function verify(operator: AdminClient, onProgress: (text: string) => void): Promise<void> {
  let count = 0;
  for (let after = ''; ;) {
    const stretch = await operator.call('VerifyAudit', { after });
    count += stretch.entries ?? 0;
    if (stretch.fault !== undefined) return onProgress(adminStrings.isChanged(stretch.fault));
    if (stretch.hasMore !== true)
      return onProgress(adminStrings.verified(count, stretch.hash ?? ''));
    onProgress(adminStrings.verifying(count));
    after = stretch.last ?? '';
  }
}

function Verification(): ReactNode {
  const operator = useAdmin();
  const [result, setResult] = useState('');
  return (
    <div className="section">
      <ActionButton label={adminStrings.verify} act={() => verify(operator, setResult)} />
      <p className="note" role="status">
        {result}
      </p>
    </div>
  );
}
