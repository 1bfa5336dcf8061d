/** A line between messages that shows a conversation event reported by the server. */
import type { ServiceRow } from '@parley/sdk';
import { useClient } from '@parley/sdk/react';
import { memo, type ReactNode } from 'react';
import { Icon } from '../ui/icons.tsx';
import { useDistinctName } from '../names/duplicate-names.tsx';
import { useHost } from '../ui/host.ts';
import { ReaderNames } from '../encryption/reader-names.tsx';
import { useEncryptionSheet } from '../encryption/use-encryption-sheet.ts';
import { strings } from '../i18n/strings.ts';
import type { FeedItemProps } from './message-row.tsx';
import { getNamedUsers, SERVICE_NAMES_MAX } from '@parley/sdk/internal';
import { formatServiceRow } from './service-text.ts';

interface ServiceProps extends FeedItemProps {
  readonly row: ServiceRow;
  readonly isChannel: boolean;
  readonly conversationId: string;
}

export const ServiceArticle = memo(function ServiceArticle(props: ServiceProps): ReactNode {
  const { row } = props;
  const text = formatServiceRow(row, useNames(getNamedUsers(row)), props.isChannel);
  const { changed = [], added = [] } = row.secured ?? {};
  const client = useClient();
  const { renderServiceRow } = useHost();
  // The host cannot replace a notice about who can decrypt the conversation.
  const isSecurity = (row.secured ?? row.encryptedBy) !== undefined;
  const custom = isSecurity
    ? undefined
    : renderServiceRow?.(row, client.conversation(props.conversationId));
  return (
    <article
      className={changed.length > 0 ? 'service noticed' : 'service'}
      data-key={row.key}
      data-sequence={row.sequence}
      tabIndex={props.isActive ? 0 : -1}
      aria-label={custom ? undefined : text}
      aria-posinset={row.sequence}
      aria-setsize={props.setSize}
    >
      {isSecurity && <Icon name="lock" size={14} />}
      {custom === undefined ? <span>{text}</span> : custom}
      {added.length > SERVICE_NAMES_MAX && (
        <ReaderNames
          summary={strings.showAllReaders}
          userIds={added}
          tabIndex={props.isActive ? 0 : -1}
        />
      )}
      {changed.length > 0 && <KeyChangeAdvice changed={changed} isActive={props.isActive} />}
    </article>
  );
});

interface KeyChangeAdviceProps {
  readonly changed: readonly string[];
  readonly isActive: boolean;
}

/** If the user's own safety number changed, it was because of something they did. */
function KeyChangeAdvice({ changed, isActive }: KeyChangeAdviceProps): ReactNode {
  const me = useClient().me.get().userId;
  const show = useEncryptionSheet();
  const [other] = changed.filter((id) => id !== me);
  if (other === undefined) return <p>{strings.ownSafetyChanged}</p>;
  return (
    <>
      <p>{strings.whySafetyChanged}</p>
      <button
        type="button"
        className="button pill"
        tabIndex={isActive ? 0 : -1}
        onClick={() => show({ safetyOf: other })}
      >
        {strings.compareSafety}
      </button>
    </>
  );
}

/** The maximum number of names to look up. There has to be a limit because the number of hook calls must be constant. */
const NAMES_MAX = 8;

function useNames(ids: readonly string[]): (id: string) => string {
  const me = useClient().me.get().userId;
  const distinct = [...new Set(ids)].slice(0, NAMES_MAX);
  const names = new Map<string, string>();
  for (let i = 0; i < NAMES_MAX; i++) {
    const id = distinct[i];
    // eslint-disable-next-line react-hooks/rules-of-hooks -- NAMES_MAX calls on every render
    const name = useDistinctName(id);
    if (id !== undefined) names.set(id, id === me ? strings.you : name);
  }
  return (id) => names.get(id) || strings.someoneInText;
}
