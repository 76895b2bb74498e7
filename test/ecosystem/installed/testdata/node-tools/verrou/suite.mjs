import { test } from "@japa/runner";
import { registerStoreTestSuite } from "@verrou/core/test_suite";
import { Client } from "ticketlock";
import { TicketStore } from "./store.mjs";

test.group("Verrou's store suite", (group) => {
  const client = Client.fromEnvironment({ leaderTimeoutMs: 2000 });
  const store = new TicketStore(client);
  group.each.teardown(() => store.disconnect()); // the tests share their keys, and leave them locked
  group.teardown(() => client.close());
  registerStoreTestSuite({ test, createStore: () => store });
});
