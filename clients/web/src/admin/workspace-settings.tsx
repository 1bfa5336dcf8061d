/** The form for the workspace's name and logo. */
import { type ReactNode, useState } from 'react';
import { LogoField, toBase64 } from '../workspace/logo-field.tsx';
import { refreshWorkspace, useWorkspace } from '../workspace/workspace.ts';
import { strings } from '../i18n/strings.ts';
import { useAdmin } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { ActionButton, Section, TextField } from './components.tsx';

export function WorkspaceSettings(): ReactNode {
  const operator = useAdmin();
  const current = useWorkspace();
  const [draft, setDraft] = useState<{ name?: string; logoUrl?: string }>({});
  const [saved, setSaved] = useState<object>();
  const { name = '', logoUrl = '' } = { ...current, ...draft };
  const save = async (): Promise<void> => {
    await operator.call('UpdateWorkspace', {
      name,
      logo: draft.logoUrl && toBase64(draft.logoUrl),
    });
    await refreshWorkspace();
    setSaved(draft);
  };
  return (
    <Section title={adminStrings.workspace} note={adminStrings.workspaceNote}>
      <div className="admin-card">
        <TextField
          label={strings.workspaceName}
          value={name}
          hint="Parley"
          onChange={(text) => setDraft({ ...draft, name: text })}
        />
        <LogoField
          url={logoUrl}
          onChange={(url) => setDraft((now) => ({ ...now, logoUrl: url }))}
        />
        <div className="setting">
          <ActionButton label={adminStrings.saveWorkspace} isMain act={save} />
          <span className="note" role="status">
            {saved === draft && adminStrings.workspaceSaved}
          </span>
        </div>
      </div>
    </Section>
  );
}
