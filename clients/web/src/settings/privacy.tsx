/** Privacy settings and blocked users. */
import type { Privacy as PrivacyChoices } from '@parley/sdk';
import { useClient, useMe, useStore } from '@parley/sdk/react';
import { type ReactNode, useState } from 'react';
import { FlagAvatar } from '@parley/react/internal/art/flag.tsx';
import { SettingSwitch } from '@parley/react/internal/ui/setting-switch.tsx';
import { useHasFeature } from '@parley/react/internal/chat/use-feature.ts';
import { useName } from '@parley/react/internal/chat/use-title.ts';
import {
  setLinkPreviews,
  areLinkPreviewsOn,
} from '@parley/react/internal/media/link-preview-setting.ts';
import { getReason, describeReason } from '@parley/react/internal/text/reason-text.ts';
import { strings } from '../i18n/strings.ts';

const AUDIENCES = ['all', 'contacts', 'none'] as const;

export function Privacy(): ReactNode {
  const client = useClient();
  const { privacy } = useMe();
  // Apply the choice optimistically, and revert it if the server rejects it.
  const [chosen, setChosen] = useState<PrivacyChoices>({});
  const { reads = 'all', lastSeen = 'all' } = { ...privacy, ...chosen };
  const [errorText, setErrorText] = useState('');
  const choose = (change: PrivacyChoices): void => {
    setErrorText('');
    setChosen({ ...chosen, ...change });
    client.me.update({ privacy: change }).catch((error: unknown) => {
      setChosen({});
      setErrorText(describeReason(getReason(error)));
    });
  };
  return (
    <>
      <fieldset className="section plain">
        <legend>{strings.whoSeesYou}</legend>
        <div className="choice">
          {AUDIENCES.map((audience) => (
            <label key={audience}>
              <input
                type="radio"
                name="last-seen"
                checked={lastSeen === audience}
                onChange={() => choose({ lastSeen: audience })}
              />
              <span>{strings.audiences[audience]}</span>
            </label>
          ))}
        </div>
      </fieldset>
      <div className="setting">
        <span className="grow">
          {strings.readReceipts}
          <span className="note">{strings.readReceiptsNote}</span>
        </span>
        <button
          type="button"
          role="switch"
          className="switch"
          aria-checked={reads === 'all'}
          aria-label={strings.readReceipts}
          onClick={() => choose({ reads: reads === 'all' ? 'none' : 'all' })}
        />
      </div>
      <p className="error" role="alert">
        {errorText}
      </p>
      <LocalTimeSetting onError={setErrorText} />
      <LinkPreviewSetting />
      <BlockedUsers />
    </>
  );
}

function LocalTimeSetting({ onError }: { onError: (text: string) => void }): ReactNode {
  const client = useClient();
  const { kind, timeZoneHidden } = useMe();
  // Guests have no time zone.
  if (kind === 'guest') return null;
  return (
    <SettingSwitch
      label={strings.profile.showLocalTime}
      note={strings.profile.showLocalTimeNote}
      isOn={!timeZoneHidden}
      onChange={(isOn) => {
        onError('');
        client.me
          .update({ timeZoneHidden: !isOn })
          .catch((error: unknown) => onError(describeReason(getReason(error))));
      }}
    />
  );
}

/** A per-device setting that controls whether link previews are requested from the server. */
function LinkPreviewSetting(): ReactNode {
  const isOffered = useHasFeature()('cards');
  const [isOn, setOn] = useState(areLinkPreviewsOn);
  if (!isOffered) return null;
  const choose = (): void => {
    setLinkPreviews(!isOn);
    setOn(!isOn);
  };
  return (
    <div className="setting">
      <span className="grow">
        {strings.linkCards}
        <span className="note">{strings.linkCardsNote}</span>
      </span>
      <button
        type="button"
        role="switch"
        className="switch"
        aria-checked={isOn}
        aria-label={strings.linkCards}
        onClick={choose}
      />
    </div>
  );
}

function BlockedUsers(): ReactNode {
  const contacts = useStore(useClient().people.contacts);
  const blocked = [...contacts].filter(([, state]) => state === 'blocked');
  return (
    <section className="section" aria-labelledby="blocked-title">
      <h3 id="blocked-title">{strings.blockedPeople}</h3>
      {blocked.length === 0 && <p className="note">{strings.nobodyBlocked}</p>}
      <ul className="card-list">
        {blocked.map(([userId]) => (
          <BlockedUser key={userId} userId={userId} />
        ))}
      </ul>
    </section>
  );
}

function BlockedUser({ userId }: { userId: string }): ReactNode {
  const { people: users } = useClient();
  const name = useName(userId) || strings.someone;
  const [errorText, setErrorText] = useState('');
  const free = (): void => {
    users.setContact(userId, 'none').catch((error: unknown) => {
      setErrorText(describeReason(getReason(error)));
    });
  };
  return (
    <li className="person" data-blocked={userId}>
      <FlagAvatar id={userId} name={name} size="small" />
      <span className="stack">
        <span className="name clip" dir="auto">
          {name}
        </span>
        {errorText !== '' && <span className="error">{errorText}</span>}
      </span>
      <button
        type="button"
        className="button small"
        aria-label={strings.unblockPerson(name)}
        onClick={free}
      >
        {strings.unblock}
      </button>
    </li>
  );
}
