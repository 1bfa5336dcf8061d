import type { ReactNode } from 'react';
import { type Host, HostContext, useHost } from './host.ts';

/** Changes parts of the host for the components inside it. */
export function HostOverride({
  children,
  ...changes
}: Host & { readonly children: ReactNode }): ReactNode {
  return (
    <HostContext.Provider value={{ ...useHost(), ...changes }}>{children}</HostContext.Provider>
  );
}
