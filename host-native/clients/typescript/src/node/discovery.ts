/** Finds the cluster as the `norikv` command does: in the environment, and then in a folder. */

import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join, resolve } from "node:path";
import { env } from "node:process";

import { parse } from "smol-toml";

import type { Endpoints } from "../cluster.ts";
import { invalid } from "../error.ts";

interface Found {
  endpoints: Endpoints;
  token: string | undefined;
  /** In PEM. */
  authority: string | undefined;
}

export function discover(endpoints?: Endpoints, token?: string, ca?: string): Found {
  endpoints ??= variable("NORIKV_ENDPOINTS");
  token ??= variable("NORIKV_TOKEN");
  ca ??= variable("NORIKV_CA");
  if (endpoints === undefined) {
    // The folder's token is an admin's, so it goes only to the folder's own nodes.
    const folder = variable("NORIKV_DATA_DIR") ?? "norikv-data";
    const existing = (...names: string[]) => names.map((it) => join(folder, it)).find(existsSync);
    endpoints = endpointsIn(folder);
    const tokenFile = existing("token");
    if (tokenFile) token ??= read(tokenFile);
    if (token !== undefined) ca ??= existing("authority/ca.crt", "tls/ca.crt");
  }
  return { endpoints, token, authority: ca === undefined ? undefined : authorityOf(ca) };
}

/** An empty variable counts as unset. */
function variable(name: string): string | undefined {
  return env[name] === "" ? undefined : env[name];
}

function authorityOf(ca: unknown): string {
  if (typeof ca !== "string") throw invalid("ca must be the path of a PEM file, or its text");
  const isText = ca.includes("-----BEGIN");
  const pem = isText ? ca : read(ca);
  if (pem.includes("-----BEGIN CERTIFICATE-----")) return pem;
  throw invalid(`${isText ? "ca" : ca} has no certificate`, "use the cluster's authority/ca.crt");
}

function endpointsIn(folder: string): string[] {
  const nodes = namesIn(folder).filter((name) => /^node-\d+$/.test(name));
  nodes.sort((a, b) => Number(a.slice(5)) - Number(b.slice(5)));
  const files = ["", ...nodes].map((node) => join(folder, node, "norikv.toml")).filter(existsSync);
  if (files.length === 0) {
    const next = "start one with `norikv dev`, or set NORIKV_ENDPOINTS or NORIKV_DATA_DIR";
    throw invalid(`there is no cluster in ${resolve(folder)}`, next);
  }
  const configured = files.map(endpointOf);
  const members = membersOf(folder, configured);
  return members.length > 0 ? members : configured;
}

function endpointOf(file: string): string {
  const toml = read(file);
  try {
    const config = parse(toml) as { http?: string; advertise?: { http?: string } };
    const endpoint = config.advertise?.http ?? config.http;
    if (endpoint) return endpoint;
  } catch {
    // The parser's error would quote the file.
  }
  throw invalid(`${file} is malformed, or has no http address`, "check it with `norikv config`");
}

/** The file `members` is only a hint, so a missing or damaged one changes nothing. */
function membersOf(folder: string, configured: string[]): string[] {
  try {
    const members = parse(read(join(folder, "members")));
    const { joined, removed } = members as { joined: string[]; removed: string[] };
    return [...configured.filter((address) => !removed.includes(address)), ...joined];
  } catch {
    return configured;
  }
}

function namesIn(folder: string): string[] {
  return existsSync(folder) ? reading(folder, () => readdirSync(folder)) : [];
}

function read(path: string): string {
  return reading(path, () => readFileSync(path, "utf8"));
}

function reading<T>(path: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    const { code = "unreadable" } = error as { code?: string };
    throw invalid(`cannot read ${resolve(path)}: ${code}`, "check the path and its permissions");
  }
}
