export default {
  test: {
    globalSetup: "test/setup.mjs",
    testTimeout: 120_000,
    hookTimeout: 120_000,
    // Most tests wait for a node or a timer.
    sequence: { concurrent: true },
    // Otherwise each test that begins would clear the mocks of those that still run.
    clearMocks: false,
    maxWorkers: 2,
    server: { deps: { external: [/\/dist\//] } },
  },
};
