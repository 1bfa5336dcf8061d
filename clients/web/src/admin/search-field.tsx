/**
 * A search field whose text is stored in the URL, so that searches are linkable. The server is queried once the user
 * stops typing.
 */
import { type ReactNode, useEffect, useState } from 'react';
import { TextField } from './components.tsx';
import { buildLink, type PageName, replaceRoute, useAdminRoute } from './route.ts';

const REST_MS = 250;

interface SearchFieldProps {
  readonly page: PageName;
  /** The name of the URL parameter. */
  readonly name: string;
  readonly label: string;
  readonly hint?: string;
}

export function SearchField({ page, name, label, hint }: SearchFieldProps): ReactNode {
  const { id, query } = useAdminRoute();
  const named = query[name] ?? '';
  const [typed, setTyped] = useState(named);
  // The Back button restores the previous search.
  useEffect(() => setTyped(named), [named]);
  useEffect(() => {
    if (typed === named) return undefined;
    const timer = setTimeout(
      () => replaceRoute(buildLink(page, id, { ...query, [name]: typed.trim() })),
      REST_MS,
    );
    return () => clearTimeout(timer);
  }, [typed, named, page, id, name, query]);
  return (
    <TextField
      label={label}
      value={typed}
      onChange={setTyped}
      type="search"
      {...(hint === undefined ? {} : { hint })}
    />
  );
}
