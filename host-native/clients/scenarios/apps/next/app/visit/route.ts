import { db } from "../db";

export async function POST() {
  const lock = await db.lock("locks/next");
  try {
    return new Response(String(await db.incr("visits/next")));
  } finally {
    await lock.release();
  }
}
