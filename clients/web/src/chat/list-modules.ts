/** Each layout has its own list pane. Only the active layout's code is part of the first load. */
import { type ComponentType, useEffect, useState } from 'react';
import type { Layout } from '@parley/react/internal/ui/layout.ts';
import type { ListPaneProps } from '../list/list-pane-props.ts';

interface ListModule {
  readonly ListPane: ComponentType<ListPaneProps>;
  /** Shows the page in the route, if there is one. Stays mounted beside conversations. */
  readonly Pages?: ComponentType;
}

const loaded: Partial<Record<Layout, ListModule>> = {};

export async function loadListModule(layout: Layout): Promise<void> {
  if (layout === 'workspace') loaded.workspace = await import('../sidebar/workspace-pane.tsx');
  else loaded.messenger = await import('../list/list-pane.tsx');
}

/** Returns undefined while the code loads, which happens only after the layout has changed. */
export function useListModule(layout: Layout): ListModule | 'failed' | undefined {
  const [result, setResult] = useState<{ layout: Layout; hasFailed: boolean }>();
  const module = loaded[layout];
  useEffect(() => {
    if (module === undefined)
      loadListModule(layout).then(
        () => setResult({ layout, hasFailed: false }),
        () => setResult({ layout, hasFailed: true }),
      );
  }, [layout, module]);
  return module ?? (result?.layout === layout && result.hasFailed ? 'failed' : undefined);
}
