import { Client } from "norikv-client";

export const db = new Client();
