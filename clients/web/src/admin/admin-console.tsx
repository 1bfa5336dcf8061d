/** The admin console: a list of pages, and the page selected by the URL. */
import type { Auth } from '@parley/sdk/auth';
import { type ReactNode, useMemo, useRef, useState } from 'react';
import { Icon, type IconName } from '@parley/react/internal/art/icons.tsx';
import { TimesProvider } from '@parley/react/internal/chat/use-times.tsx';
import { ToastProvider } from '@parley/react/internal/status/toasts.tsx';
import './admin.css';
import { Applications } from './applications.tsx';
import { Audit } from './audit.tsx';
import { Backups } from './backups.tsx';
import { Groups } from './groups.tsx';
import { Import } from './import.tsx';
import { Invitations } from './invitations.tsx';
import { LiveSettings } from './live-settings.tsx';
import { AdminClient, AdminProvider, AdminError } from './admin-client.ts';
import { Overview } from './overview.tsx';
import { UserGroups } from './user-groups.tsx';
import { Users } from './users.tsx';
import { buildLink, PAGES, type PageName, useAdminRoute } from './route.ts';
import { Integrations } from './integrations.tsx';
import { Reports } from './reports.tsx';
import { adminStrings, useLayoutStrings } from './admin-strings.ts';
import { Server } from './server.tsx';
import { Reauthenticate } from './reauthenticate.tsx';
import { Trace } from './trace.tsx';

export { loadAdminStrings } from './admin-strings.ts';

const SHOWN: Readonly<Record<PageName, readonly [IconName, () => ReactNode]>> = {
  overview: ['info', Overview],
  people: ['person', Users],
  'user-groups': ['bell', UserGroups],
  groups: ['unread', Groups],
  reports: ['report', Reports],
  invitations: ['link', Invitations],
  import: ['file', Import],
  applications: ['key', Applications],
  programs: ['bot', Integrations],
  messages: ['find', Trace],
  server: ['archive', Server],
  settings: ['settings', LiveSettings],
  backups: ['copy', Backups],
  audit: ['seen', Audit],
};

const ADVANCED: readonly PageName[] = ['applications', 'messages', 'server'];

interface PendingReauth {
  readonly resolve: () => void;
  readonly reject: (why: Error) => void;
}

export function AdminConsole({ auth, chatLink }: { auth: Auth; chatLink: string }): ReactNode {
  useLayoutStrings();
  const [waiting, setWaiting] = useState<PendingReauth | undefined>(undefined);
  const pendingPrompt = useRef<Promise<void> | undefined>(undefined);
  const operator = useMemo(() => {
    const promptSignIn = (): Promise<void> =>
      new Promise<void>((resolve, reject) => setWaiting({ resolve, reject })).finally(() => {
        pendingPrompt.current = undefined;
        setWaiting(undefined);
      });
    // Concurrent calls that require reauthentication share a single prompt.
    return new AdminClient(auth, () => (pendingPrompt.current ??= promptSignIn()));
  }, [auth]);
  return (
    <TimesProvider>
      <ToastProvider>
        <AdminProvider value={operator}>
          <Layout chatLink={chatLink} />
        </AdminProvider>
        {waiting !== undefined && (
          <Reauthenticate
            auth={auth}
            onDone={waiting.resolve}
            onClose={() => waiting.reject(new AdminError('CANCELED', ''))}
          />
        )}
      </ToastProvider>
    </TimesProvider>
  );
}

function Layout({ chatLink }: { chatLink: string }): ReactNode {
  const { page, id } = useAdminRoute();
  const shown = page ?? 'overview';
  const [, Page] = SHOWN[shown];
  const renderLink = (each: PageName): ReactNode => (
    <li key={each}>
      <a
        href={buildLink(each)}
        aria-current={each === page ? 'page' : undefined}
        className={each === shown ? 'admin-page shown' : 'admin-page'}
      >
        <Icon name={SHOWN[each][0]} />
        {adminStrings.pages[each]}
      </a>
    </li>
  );
  return (
    <div className="shell" data-pane={page === undefined ? 'list' : 'talk'}>
      <nav className="region region-list" aria-label={adminStrings.administration}>
        <header className="head">
          <a className="icon-button" href={chatLink} aria-label={adminStrings.toChats}>
            <Icon name="back" />
          </a>
          <span className="head-title">{adminStrings.administration}</span>
        </header>
        <div className="admin-pages">
          <ul>{PAGES.filter((each) => !ADVANCED.includes(each)).map(renderLink)}</ul>
          <p className="list-title" id="advanced-pages">
            {adminStrings.advancedPages}
          </p>
          <ul aria-labelledby="advanced-pages">{ADVANCED.map(renderLink)}</ul>
        </div>
      </nav>
      <main className="region region-main">
        <header className="head">
          <a
            className={id === '' ? 'icon-button only-phone' : 'icon-button'}
            href={id === '' ? '#/admin' : buildLink(shown)}
            aria-label={id === '' ? adminStrings.administration : adminStrings.pages[shown]}
          >
            <Icon name="back" />
          </a>
          <h1 className="head-title">{adminStrings.pages[shown]}</h1>
        </header>
        <div className="admin-body" key={shown}>
          <Page />
        </div>
      </main>
    </div>
  );
}
