/** Toasts for actions whose result is not visible elsewhere on the page. */
import {
  createContext,
  type ReactNode,
  useCallback,
  useContext,
  useEffect,
  useRef,
  useState,
} from 'react';
import { copyText } from './copy.ts';
import { strings } from '../i18n/strings.ts';

const SHOWN_MS = 4_000;

const ToastContext = createContext<(text: string) => void>(() => undefined);

export function useToast(): (text: string) => void {
  return useContext(ToastContext);
}

/** Returns a function that copies text and shows a toast with the result. */
export function useCopy(): (text: string) => void {
  const showToast = useToast();
  return useCallback(
    (text) =>
      void copyText(text).then((isCopied) =>
        showToast(isCopied ? strings.copied : strings.notCopied),
      ),
    [showToast],
  );
}

export function ToastProvider({ children }: { children: ReactNode }): ReactNode {
  const [text, setText] = useState('');
  const [toastKey, setToastKey] = useState(0);
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  useEffect(() => () => clearTimeout(timer.current), []);
  const showToast = useCallback((next: string) => {
    clearTimeout(timer.current);
    setText(next);
    setToastKey((count) => count + 1);
    timer.current = setTimeout(() => setText(''), SHOWN_MS);
  }, []);
  return (
    <ToastContext.Provider value={showToast}>
      {children}
      <div className="notice" role="status">
        {text !== '' && (
          // This shows up even above an open dialog, because the most recently shown element is always on top.
          <span key={toastKey} popover="manual" ref={(node) => node?.showPopover()}>
            {text}
          </span>
        )}
      </div>
    </ToastContext.Provider>
  );
}
