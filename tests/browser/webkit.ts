/** WebKitGTK on a virtual display, driven through W3C WebDriver: https://www.w3.org/TR/webdriver2/#endpoints */
import assert from 'node:assert/strict';
import { findFreePort } from '../../core/testing/free-port.ts';
import type { BrowserProcesses } from './browser-processes.ts';
import { type Command, WebDriverPage } from './webdriver.ts';

const ENDPOINTS: Readonly<Record<Command, string>> = {
  Navigate: 'url',
  FindElement: 'element',
  ElementSendKeys: 'value',
  ExecuteScript: 'execute/sync',
};

export async function openWebKit(processes: BrowserProcesses): Promise<WebDriverPage> {
  const port = await findFreePort();
  processes.start('WebKitWebDriver', [`--port=${port}`, '--host=127.0.0.1'], {
    DISPLAY: await startDisplay(processes),
    // There is no GPU, and emulating one is slow.
    WEBKIT_DISABLE_COMPOSITING_MODE: '1',
  });
  const driver = `http://127.0.0.1:${port}`;
  await processes.waitForStart(() => request(`${driver}/status`));
  const created = await request(`${driver}/session`, { capabilities: {} });
  const session = `${driver}/session/${(created as { sessionId: string }).sessionId}`;
  return new WebDriverPage((command, { id, ...body }) => {
    const target = id === undefined ? session : `${session}/element/${id}`;
    return request(`${target}/${ENDPOINTS[command]}`, body);
  });
}

/** Xvfb chooses a free display, and prints its number when it is ready. */
async function startDisplay(processes: BrowserProcesses): Promise<string> {
  // The screen is too narrow for the web client's wide layout, so the details pane always opens as a dialog.
  const args = '-displayfd 1 -screen 0 1200x900x24 -nolisten tcp -nolisten unix -extension GLX';
  let output = '';
  processes.start('Xvfb', args.split(' ')).stdout.on('data', (chunk) => {
    output += String(chunk);
  });
  await processes.waitForStart(() => assert.match(output, /^\d+\n/));
  return `:${output.trim()}`;
}

async function request(url: string, body?: object): Promise<unknown> {
  const init = body === undefined ? {} : { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(url, init);
  const { value } = (await response.json()) as { value: unknown };
  if (!response.ok) throw new Error(`WebKit: ${JSON.stringify(value)}`);
  return value;
}
