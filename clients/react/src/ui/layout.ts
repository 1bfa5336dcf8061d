/** The layout decides how the shared components are arranged and styled. */
import type { Info } from '@parley/sdk';
import { createContext, useContext } from 'react';

/** `workspace` has a compact sidebar and full-width messages. `messenger` has a list by activity and bubbles. */
export type Layout = 'workspace' | 'messenger';

/** The element that contains the components must also have the layout as its `data-layout` attribute, for the styles. */
export const LayoutContext = createContext<Layout>('messenger');

export function useLayout(): Layout {
  return useContext(LayoutContext);
}

/** A workspace calls every named group a channel, whether it is public or private. */
export function isCalledChannel(info: Info, layout: Layout): boolean {
  return info.channel || (layout === 'workspace' && info.kind === 'group' && !info.groupDm);
}
