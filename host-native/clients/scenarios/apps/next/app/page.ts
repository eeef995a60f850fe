import { text } from "norikv-client";

import { db } from "./db";

export const dynamic = "force-dynamic";

export default async function Page() {
  return text(await db.get("greeting"));
}
