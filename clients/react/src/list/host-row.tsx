/** An inbox row whose content comes from the host. */
import type { ComponentProps, ReactNode } from 'react';
import { useHost } from '../ui/host.ts';
import { ErrorBoundary } from '../ui/error-boundary.tsx';
import { ListRow } from './list-row.tsx';

type RowProps = ComponentProps<typeof ListRow>;

/** Shows the default row if the host's renderer returns nothing or throws. */
export function HostRow(props: RowProps): ReactNode {
  return (
    <ErrorBoundary resetKey={props.row} fallback={<ListRow {...props} />}>
      <Row {...props} />
    </ErrorBoundary>
  );
}

function Row(props: RowProps): ReactNode {
  const content = useHost().renderInboxRow?.(props.row);
  if (!content) return <ListRow {...props} />;
  return (
    <button
      type="button"
      className="list-row host-row"
      data-conversation={props.row.id}
      aria-current={props.isSelected ? 'true' : undefined}
      tabIndex={props.isActive ? 0 : -1}
      onClick={() => props.onOpen(props.row.id)}
    >
      {content}
    </button>
  );
}
