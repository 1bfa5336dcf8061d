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
  SetWindowRect: 'window/rect',
  TakeScreenshot: 'screenshot',
};

export async function openWebKit(
  processes: BrowserProcesses,
  phoneAgent?: string,
): Promise<WebDriverPage> {
  const port = await findFreePort();
  processes.start('WebKitWebDriver', [`--port=${port}`, '--host=127.0.0.1'], {
    // Without a window manager, a window has the focus only if it covers the pointer, in the center of the screen.
    DISPLAY: await startDisplay(processes, phoneAgent === undefined ? '1200x900' : '600x1000'),
    // There is no GPU, and emulating one is slow.
    WEBKIT_DISABLE_COMPOSITING_MODE: '1',
  });
  const driver = `http://127.0.0.1:${port}`;
  await processes.waitForStart(() => request(`${driver}/status`));
  const options = { args: ['--automation', `--user-agent=${phoneAgent}`] };
  const alwaysMatch = phoneAgent === undefined ? {} : { 'webkitgtk:browserOptions': options };
  const created = await request(`${driver}/session`, { capabilities: { alwaysMatch } });
  const session = `${driver}/session/${(created as { sessionId: string }).sessionId}`;
  return new WebDriverPage(async (command, { id, ...body }) => {
    if (command === 'TakeScreenshot') return takeScreenshot(session);
    const target = id === undefined ? session : `${session}/element/${id}`;
    return request(`${target}/${ENDPOINTS[command]}`, body);
  });
}

/** Xvfb chooses a free display, and prints its number when it is ready. */
async function startDisplay(processes: BrowserProcesses, size: string): Promise<string> {
  // The screen is too narrow for the web client's wide layout, so the details pane always opens as a dialog.
  const args = `-displayfd 1 -screen 0 ${size}x24 -nolisten tcp -nolisten unix -extension GLX`;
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

/** A screenshot stays pending until the next paint, so an invisible animation runs meanwhile. */
async function takeScreenshot(session: string): Promise<unknown> {
  const run = (script: string) => request(`${session}/execute/sync`, { script, args: [] });
  await run(
    'window.repaint = document.body.animate({ opacity: [1, 0.999] }, { duration: 500, iterations: Infinity })',
  );
  const image = await request(`${session}/screenshot`);
  await run('window.repaint.cancel()');
  return image;
}
