/** Loads optional code when a component first needs it. The component must also work without the code. */
import { useEffect, useState } from 'react';

/** Returns a hook whose result is undefined until the module has loaded. A failed load is retried at the next need. */
export function lazyModule<T extends object>(
  load: () => Promise<T>,
): (isNeeded: boolean) => T | undefined {
  let loaded: T | undefined;
  return function useModule(isNeeded) {
    const [module, setModule] = useState(loaded);
    useEffect(() => {
      if (isNeeded && module === undefined)
        load().then(
          (result) => setModule((loaded = result)),
          () => undefined,
        );
    }, [isNeeded, module]);
    return module;
  };
}
