import { describeRefusal } from "../../locks.mjs";

export const dynamic = "force-dynamic";

export async function GET() {
  return new globalThis.Response(await describeRefusal());
}
