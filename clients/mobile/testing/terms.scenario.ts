/** A user whose account an admin created never sees the sign-up form, so the sign-in form states the consent too. */
import { rmSync } from 'node:fs';
import { afterAll, expect, it, jest } from '@jest/globals';
import { parsePolicy } from '@parley/sdk/internal';
import { render, screen } from '@testing-library/react-native';
import { type ComponentProps, createElement } from 'react';
import type * as Form from '../src/joining/sign-in-form.tsx';
import { Device, selectDevice } from './device.ts';

const device = new Device();
selectDevice(device);
const { SignInForm } = jest.requireActual<typeof Form>('../src/joining/sign-in-form.tsx');

it('states at sign-in that continuing accepts the terms', async () => {
  const url = 'https://example.org';
  const props = {
    server: { url, policy: parsePolicy({}), termsUrl: `${url}/terms` },
    link: {},
    mode: 'sign-in',
    values: { username: '', password: '' },
  } as ComponentProps<typeof SignInForm>;
  await render(createElement(SignInForm, props));
  expect(screen.queryByText('Terms of service')).not.toBeNull();
  expect(screen.queryByText('By continuing, you accept the terms of service.')).not.toBeNull();
});

afterAll(() => rmSync(device.folder, { recursive: true }));
