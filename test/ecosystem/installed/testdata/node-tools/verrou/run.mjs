import { assert } from "@japa/assert";
import { configure, processCLIArgs, run } from "@japa/runner";

processCLIArgs([]);
configure({ files: ["verrou/suite.mjs"], plugins: [assert()], timeout: 15_000, forceExit: true });
await run();
