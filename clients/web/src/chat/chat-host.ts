/** Connects the chat components to the web client's routes and screens. */
import { HTTPS_GUIDE_PATH } from '@parley/sdk/internal';
import { downscaler } from '@parley/react/internal/media/downscaler.ts';
import { userDataStore } from '../user-data/loader.tsx';
import type { Host } from '@parley/react/internal/ui/host.ts';
import { PAGE_HOST } from './page-host.ts';
import {
  getMessageLink,
  openConversation,
  openThreadPanel,
  watchLinks,
} from '../navigation/route.ts';
import { ForwardSheet, PdfPages } from './web-screens.tsx';
import { downscaleInWorker } from '../media/picture-worker-client.ts';
import { readWorkspace } from '../workspace/workspace.ts';

export const CHAT_HOST: Host = {
  ...PAGE_HOST,
  openConversation,
  openThread: openThreadPanel,
  watchLinks,
  getMessageLink,
  getWorkspaceName: () => readWorkspace().name,
  httpsGuideUrl: HTTPS_GUIDE_PATH,
  userData: userDataStore,
  listsPinsIn: 'workspace',
  ForwardSheet,
  PdfPages,
};

downscaler.run = downscaleInWorker;
