/** Avatars, drawn as signal flags with initials. The pattern and color are derived from the ID. A group's flag has a notch. */
import { useClient, useStore } from '@parley/sdk/react';
import { type CSSProperties, type ReactNode, useEffect, useState } from 'react';
import { useHost } from '../ui/host.ts';
import { getPartner } from '../names/use-title.ts';
import { getDisplayName, getInitials } from '../text/names.ts';
import { deriveFlag, type Pattern } from './flag-pattern.ts';

interface FlagProps {
  readonly id: string;
  readonly name: string;
  readonly group?: boolean;
  /** A channel shows `#` instead of initials. */
  readonly channel?: boolean | undefined;
  readonly size?: 'small' | 'medium' | 'large' | 'big';
  /** The status of a connected user: online, away or busy. It is also shown as text next to the avatar. */
  readonly status?: string | undefined;
  /** The ID of a group's picture. A user's picture is looked up automatically. */
  readonly picture?: string | undefined;
}

/** Shows the user's or group's picture, if there is one. A group DM shows two of its other members. */
export function FlagAvatar({ picture, ...flag }: FlagProps): ReactNode {
  const client = useClient();
  const { serverUrl = '', root } = useHost();
  const user = useStore(flag.id.startsWith('usr_') ? client.people.get(flag.id) : undefined);
  const info = useStore(
    flag.group && !flag.channel ? client.conversation(flag.id).info : undefined,
  );
  const others = info?.memberUserIds?.filter((id) => id !== client.me.get().userId) ?? [];
  if (others.length > 1)
    return (
      <span className={`flag pair ${flag.size ?? 'medium'}`} aria-hidden="true">
        {others.slice(0, 2).map((id) => (
          <MemberFlag key={id} id={id} />
        ))}
      </span>
    );
  const partner = getPartner(info, client.me.get().userId);
  if (partner !== undefined && !picture) return <FlagAvatar {...flag} id={partner} group={false} />;
  const shown = picture ?? user?.pictureMediaId;
  // The web client, which has no root, makes no requests to other sites.
  const external = root && user?.pictureUrl;
  const src = shown ? `${serverUrl.replace(/\/$/, '')}/v1/pictures/${shown}` : external;
  return <Flag {...flag} src={src || undefined} />;
}

function MemberFlag({ id }: { readonly id: string }): ReactNode {
  const user = useStore(useClient().people.get(id));
  return <FlagAvatar id={id} name={getDisplayName(user)} />;
}

interface PlainFlagProps extends Omit<FlagProps, 'picture'> {
  readonly src?: string | undefined;
}

/** Also works on pages where no user is signed in. */
export function Flag(props: PlainFlagProps): ReactNode {
  const { id, name, group = false, size = 'medium', status, src } = props;
  const flag = deriveFlag(id);
  const style = { '--dye': `var(--dye-${flag.hue})` } as CSSProperties;
  return (
    <span className={`flag ${size}${group ? ' tail' : ''}`} style={style} aria-hidden="true">
      <svg viewBox="0 0 44 44" focusable="false">
        <path d="M0 0h44v44H0z" fill="var(--dye)" />
        <path d={FIGURES[flag.pattern]} fill="#fff" fillOpacity="0.17" fillRule="evenodd" />
      </svg>
      <b>{props.channel ? '#' : getInitials(name)}</b>
      {src !== undefined && <Photo key={src} src={src} />}
      {status !== undefined && <i className="there" data-status={status} />}
    </span>
  );
}

const RETRIES_MAX = 4;

/** A new photo may not be available yet, so a failed load is retried. The flag underneath shows in the meantime. */
function Photo({ src }: { readonly src: string }): ReactNode {
  const [failures, setFailures] = useState(0);
  const [retries, setRetries] = useState(0);
  useEffect(() => {
    if (failures === 0 || failures > RETRIES_MAX) return undefined;
    const timer = setTimeout(() => setRetries(failures), 500 * 3 ** failures);
    return () => clearTimeout(timer);
  }, [failures]);
  return retries === failures && <img src={src} alt="" onError={() => setFailures(failures + 1)} />;
}

const FIGURES: Readonly<Record<Pattern, string>> = {
  border: 'M0 0h44v44H0zM10 10v24h24V10z',
  'halves-vertical': 'M0 0h22v44H0z',
  'halves-horizontal': 'M0 0h44v22H0z',
  quarters: 'M0 0h22v22H0zM22 22h22v22H22z',
  diagonal: 'M0 0h44L0 44z',
  cross: 'M16 0h12v16h16v12H28v16H16V28H0V16h16z',
  saltire: 'M0 0h8l14 14L36 0h8v8L30 22l14 14v8h-8L22 30 8 44H0v-8l14-14L0 8z',
  'stripes-vertical': 'M0 0h9v44H0zM17.5 0h9v44h-9zM35 0h9v44h-9z',
  'stripes-horizontal': 'M0 0h44v9H0zM0 17.5h44v9H0zM0 35h44v9H0z',
  disc: 'M22 8a14 14 0 1 0 0 28 14 14 0 0 0 0-28z',
  lozenge: 'M22 1l21 21-21 21L1 22z',
  chevron: 'M0 0l26 22L0 44z',
};
