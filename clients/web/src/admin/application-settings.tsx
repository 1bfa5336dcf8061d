/** The form for an application's policy, JWT sign-in, send hook and rate limit. */
import { type ReactNode, useState } from 'react';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { AdminError, useAdmin } from './admin-client.ts';
import { adminStrings } from './admin-strings.ts';
import { ActionButton, ErrorMessage, Section, TextField } from './components.tsx';
import type { Application, Grant, JwtSettings, SendHookSettings } from './contract.ts';
import { useDraft } from './use-draft.ts';

type Draft = Pick<Application, 'policy' | 'jwt' | 'sendHook' | 'requestsPerMinute'>;

interface EditorProps<T> {
  readonly value: T;
  readonly onEdit: (value: T) => void;
}

interface SettingsProps {
  readonly application: Application;
  readonly onChange: () => void;
}

export function ApplicationSettings({ application, onChange }: SettingsProps): ReactNode {
  const operator = useAdmin();
  const { apps } = adminStrings;
  const [draft, setDraft, clearSaved] = useDraft<Draft>({});
  const [isSaved, setSaved] = useState(false);
  const { policy, jwt = {}, sendHook = {}, requestsPerMinute = 0 } = { ...application, ...draft };
  const edit = (change: Draft): void => {
    setDraft({ ...draft, ...change });
    setSaved(false);
  };
  const save = async (): Promise<void> => {
    const { requestsPerMinute: limit, ...changed } = draft;
    const settings = { ...changed, ifMatch: application.etag };
    await operator
      .call('UpdateApplication', { name: application.name, settings, requestsPerMinute: limit })
      .catch((error: unknown) => {
        const isConflict = error instanceof AdminError && error.reason === 'VERSION_CONFLICT';
        throw isConflict ? new AdminError(error.reason, apps.conflict) : error;
      });
    clearSaved();
    setSaved(true);
    onChange();
  };
  return (
    <>
      <Section title={apps.policy} note={apps.policyNote}>
        <Grants value={policy?.grants ?? []} onEdit={(grants) => edit({ policy: { grants } })} />
      </Section>
      <Section title={apps.jwt} note={apps.jwtNote}>
        {application.warnings?.map((text) => (
          <ErrorMessage key={text} text={text} />
        ))}
        <Optional<JwtSettings>
          value={jwt}
          initial={{ issuer: '' }}
          label={apps.useJwt}
          onEdit={(value) => edit({ jwt: value })}
          Editor={JwtFields}
        />
      </Section>
      <Section title={apps.hook} note={apps.hookNote}>
        <Optional<SendHookSettings>
          value={sendHook}
          initial={{ url: '' }}
          label={apps.useHook}
          onEdit={(value) => edit({ sendHook: value })}
          Editor={HookFields}
        />
      </Section>
      <Section title={apps.rateLimit}>
        <TextField
          label={apps.requestsPerMinute}
          type="number"
          hint={apps.unlimited}
          value={String(requestsPerMinute || '')}
          onChange={(text) => edit({ requestsPerMinute: Number(text) })}
        />
      </Section>
      <div className="setting">
        <ActionButton label={adminStrings.saveWorkspace} isMain act={save} />
        <span className="note" role="status">
          {isSaved && Object.keys(draft).length === 0 && adminStrings.saved}
        </span>
      </div>
    </>
  );
}

interface OptionalProps<T> extends EditorProps<Partial<T>> {
  readonly label: string;
  readonly initial: Partial<T>;
  readonly Editor: (props: EditorProps<Partial<T>>) => ReactNode;
}

/** A group of settings that can be turned off, which the API writes as an empty object. */
function Optional<T>({ value, onEdit, label, initial, Editor }: OptionalProps<T>): ReactNode {
  const isOn = Object.keys(value).length > 0;
  return (
    <div className="admin-card admin-fields">
      <SettingSwitch label={label} isOn={isOn} onChange={() => onEdit(isOn ? {} : initial)} />
      {isOn && <Editor value={value} onEdit={onEdit} />}
    </div>
  );
}

function Grants({ value: grants, onEdit }: EditorProps<readonly Grant[]>): ReactNode {
  const { apps } = adminStrings;
  return (
    <>
      {grants.map((grant, i) => (
        <div key={i} className="admin-card admin-fields">
          <GrantFields value={grant} onEdit={(next) => onEdit(grants.with(i, next))} />
          <ActionButton
            label={apps.removeGrant}
            isDestructive
            act={async () => onEdit(grants.toSpliced(i, 1))}
          />
        </div>
      ))}
      <ActionButton
        label={apps.addGrant}
        act={async () => onEdit([...grants, { role: 'user', conversationType: '*' }])}
      />
    </>
  );
}

function GrantFields({ value, onEdit }: EditorProps<Grant>): ReactNode {
  const { apps } = adminStrings;
  const { permissions = [] } = value;
  const toggle = (name: string, isOn: boolean): void =>
    onEdit({
      ...value,
      permissions: isOn ? [...permissions, name] : permissions.filter((one) => one !== name),
    });
  return (
    <>
      <div className="admin-form">
        <TextField
          label={apps.role}
          value={value.role}
          onChange={(role) => onEdit({ ...value, role })}
        />
        <TextField
          label={apps.conversationType}
          value={value.conversationType}
          onChange={(conversationType) => onEdit({ ...value, conversationType })}
        />
      </div>
      <div className="admin-features">
        {Object.entries(apps.permissions).map(([name, label]) => (
          <SettingSwitch
            key={name}
            label={label}
            isOn={permissions.includes(name)}
            onChange={(isOn) => toggle(name, isOn)}
          />
        ))}
      </div>
    </>
  );
}

function JwtFields({ value, onEdit }: EditorProps<JwtSettings>): ReactNode {
  const { apps } = adminStrings;
  return (
    <>
      {(['issuer', 'audience', 'claims', 'jwksUrl', 'secret'] as const).map((name) => (
        <TextField
          key={name}
          label={apps.jwtFields[name]}
          value={value[name] ?? ''}
          onChange={(text) => onEdit({ ...value, [name]: text })}
        />
      ))}
      <label className="field">
        <span className="field-name">{apps.jwtFields.key}</span>
        <textarea
          className="input"
          spellCheck={false}
          value={value.key ?? ''}
          onChange={(e) => onEdit({ ...value, key: e.target.value })}
        />
      </label>
      {(['allowAnonymous', 'existingUsersOnly'] as const).map((name) => (
        <SettingSwitch
          key={name}
          label={apps.jwtFields[name]}
          isOn={value[name] === true}
          onChange={(isOn) => onEdit({ ...value, [name]: isOn })}
        />
      ))}
    </>
  );
}

function HookFields({ value, onEdit }: EditorProps<SendHookSettings>): ReactNode {
  const { apps } = adminStrings;
  return (
    <>
      <TextField
        label={apps.hookUrl}
        type="url"
        hint="https://…"
        value={value.url ?? ''}
        onChange={(url) => onEdit({ ...value, url })}
      />
      <TextField
        label={apps.hookSecret}
        value={value.secret ?? ''}
        onChange={(secret) => onEdit({ ...value, secret })}
      />
      <TextField
        label={apps.hookTimeout}
        type="number"
        hint="1000"
        value={String(value.timeoutMs || '')}
        onChange={(text) => onEdit({ ...value, timeoutMs: Number(text) })}
      />
      <SettingSwitch
        label={apps.hookAllow}
        isOn={value.onFailure === 'allow'}
        onChange={(isOn) => onEdit({ ...value, onFailure: isOn ? 'allow' : 'reject' })}
      />
    </>
  );
}
