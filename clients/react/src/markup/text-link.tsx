/** Links in messages and topics. The application decides which of them it opens itself. */
import { createContext, type MouseEvent, type ReactNode, useContext } from 'react';

export interface InternalLink {
  readonly open: () => void;
  /** Set if the link points to a message. */
  readonly message?: { readonly conversationId: string; readonly sequence: number } | undefined;
}

/** Returns undefined for a link that should open in a new tab. */
export type ResolveLink = (href: string) => InternalLink | undefined;

export const LinkContext = createContext<ResolveLink>(() => undefined);

interface TextLinkProps {
  readonly href: string;
  readonly tabIndex?: number;
  readonly dir?: 'auto';
  readonly className?: string;
  readonly children: ReactNode;
}

export function TextLink(props: TextLinkProps): ReactNode {
  const resolve = useContext(LinkContext);
  const onClick = (e: MouseEvent): void => {
    const link = resolve(props.href);
    if (link === undefined || e.ctrlKey || e.metaKey || e.shiftKey || e.altKey) return;
    e.preventDefault();
    link.open();
  };
  return <a {...props} target="_blank" rel="noopener noreferrer" onClick={onClick} />;
}
