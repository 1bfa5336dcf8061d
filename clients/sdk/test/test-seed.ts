export * from '../../../core/testing/test-seed.ts';
